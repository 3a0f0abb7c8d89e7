/** A bank that misbehaves on request and keeps a ledger, and the part of a runner that runs a job once and stores its wait. */
import { Attempt, Commit, Contract, Fanout, Inbox, Log, Session, Tool } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import { type JobRunner, JobWaits, SessionService, recordWait } from "../../../src/internal/shared/inbox.ts"
import { pass } from "../../inbox/support.ts"

/**
 * - `refuses`: 429. `fails`: 503, without a charge. `loses`: charges, and a gateway answers 504
 * - `lands`: 504 at once, and the charge follows three seconds later. `drops`: 504, and no charge ever
 * - `hangs`: charges, and never answers. `slow`: ignores its stop, and charges and answers after 20 seconds
 */
export type Fault = "refuses" | "fails" | "loses" | "lands" | "drops" | "hangs" | "slow"

export const Status = Schema.Struct({ status: Schema.Int })
export const Receipt = Schema.Struct({ receipt: Schema.String.check(Schema.isPattern(/^r\d+$/)) })
const Order = Schema.Struct({ order: Schema.String })

export interface PayOptions {
  readonly hasGate?: boolean
  readonly probe?: "finds" | "confirms"
  readonly contract?: Partial<Contract.Acting>
  readonly isOnce?: boolean
}

export const makeBank = (faults: ReadonlyArray<Fault>, { contract, hasGate, isOnce, probe }: PayOptions = {}) => {
  const bank = { charges: [] as Array<string>, faults: [...faults], isProbeUp: true, mails: [] as Array<string> }
  const charge = (key: string) =>
    Effect.sync(() => {
      if (contract?.repeat !== "keyed" || !bank.charges.includes(key)) bank.charges.push(key)
      return { receipt: `r${bank.charges.length}` }
    })
  const send = (key: string): Effect.Effect<typeof Receipt.Type, typeof Status.Type> =>
    Effect.suspend(() => {
      const fault = bank.faults.shift()
      if (fault === undefined) return charge(key)
      if (fault === "slow") return Effect.uninterruptible(Effect.delay(charge(key), "20 seconds"))
      if (fault === "hangs") return Effect.andThen(charge(key), Effect.never)
      const fail = Effect.fail({ status: { refuses: 429, fails: 503, loses: 504, lands: 504, drops: 504 }[fault] })
      if (fault === "lands") return Effect.andThen(Effect.forkDetach(Effect.delay(charge(key), "3 seconds")), fail)
      return fault === "loses" ? Effect.andThen(charge(key), fail) : fail
    })
  const find = ({ key }: { readonly key: string }) =>
    Effect.suspend(() => {
      if (!bank.isProbeUp) return Effect.fail("the status check is down")
      const isCharged = bank.charges.includes(key)
      return Effect.succeed(isCharged && probe === "finds" && !hasGate ? Contract.found({ receipt: "r1" }) : isCharged)
    })
  const fields = { isAnswer: Contract.isPlainRefusal, ...(hasGate && { commit: "marked" }), ...contract } as object
  const Pay = Tool.make("pay", {
    parameters: Order,
    success: Receipt,
    failure: Status,
    timeout: "2 seconds",
    contract: isOnce ? Contract.once(["order"], fields) : Contract.request(fields),
    handler: () =>
      hasGate
        ? Commit.run(send, { success: Receipt })
        : Effect.flatMap(Attempt.current, ({ idempotencyKey }) => send(idempotencyKey)),
    ...(probe && { probe: find })
  })
  const Mail = Tool.make("mail", {
    parameters: Receipt,
    contract: Contract.request(),
    handler: ({ receipt }) => Effect.sync(() => void bank.mails.push(receipt))
  })
  const pay = Fanout.call(Pay, { order: "1042" })
  return { bank, Pay, pay, checkout: Effect.flatMap(pay, (receipt) => Fanout.call(Mail, receipt)) }
}

const describeFailure = (cause: Cause.Cause<unknown>) => `failed: ${Cause.pretty(cause).split("\n")[0]}`

/** The settings of a real runner. Without them, every failure suspends its job at once. */
export const withQuickTries = { quickPausesMillis: [250, 500, 1_000, 2_000] }

export const makeRunner = (log: Log.Log = Log.memory(), tryFor = 3_600_000, settings: Partial<JobRunner> = {}) => {
  /** Runs a job once. Returns how it has ended, or for whom it waits. */
  const run = Effect.fnUntraced(function* <A, E>(job: Effect.Effect<A, E>, id = "job", isAlive = () => true) {
    const runner: JobRunner = {
      repeatsUndos: false,
      tryForMillis: tryFor,
      quickPausesMillis: [],
      describeFailure,
      ...settings
    }
    const session = Session.run(job, { id, log, ifRunning: "takeOver" })
    const fiber = yield* Effect.forkDetach(
      Effect.provideService(session, SessionService, { session: id, name: "shop", runner })
    )
    for (let steps = 0; fiber.pollUnsafe() === undefined; steps++) {
      if (!isAlive()) return "crashed"
      if (steps > 600) return yield* Effect.die("the job hangs")
      yield* pass(0.25, 0.25)
    }
    const exit = yield* Fiber.await(fiber)
    if (exit._tag === "Success") return "succeeded"
    const error = Cause.squash(exit.cause)
    if (!(error instanceof JobWaits)) return describeFailure(exit.cause)
    // these tests tell a failure that has reached the code from a call that is held
    if (error.reason._tag === "Outage" && error.reason.why.startsWith("failed: ")) return error.reason.why
    const wait = yield* recordWait({ serviceName: "shop", log, session: id, tryFor }, error.reason)
    return wait?.for ?? describeFailure(exit.cause)
  })
  /** Runs a job again while it waits for a service. */
  const finish = <A, E>(job: Effect.Effect<A, E>, id = "job") =>
    Effect.repeat(Effect.tap(run(job, id), pass(1)), { while: (end) => end === "service", times: 30 })
  const entries = Effect.map(Inbox.list(log, { review: true }), ({ items }) => items)
  const doubt = Effect.map(entries, (items) => items.find(({ kind }) => kind === "doubt")!)
  const close = (as: "happened" | "notHappened", result?: Schema.Json) =>
    Effect.flatMap(doubt, ({ id }) => Inbox.close(log, id, as, { result }))
  const refusalOf = (as: "happened" | "notHappened", result?: Schema.Json) =>
    Effect.map(Effect.flip(close(as, result)), ({ message }) => message)
  return { close, doubt, entries, finish, log, refusalOf, run }
}
