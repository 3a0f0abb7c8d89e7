/**
 * Runs one stored program in several processes, each with another version of its tool. A bank records what the tool
 * really did. Each version keeps the promises of its own contract, and no others.
 */
import { Attempt, Commit, Contract, Fanout, Log, Plan, Question, type Report, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { dyingLog, runProcess } from "../process.ts"
import { withSeededIds } from "../../seeded.ts"

export interface Version extends Pick<Contract.Acting, "commit" | "repeat"> {
  readonly reads?: boolean
  readonly probe?: boolean
  readonly undo?: "custom" | "atCommit" | undefined
  readonly approval?: "always" | "byContract" | undefined
  /** Whether the contract names a resource, so that its calls must not overlap. */
  readonly locks?: boolean
}

export interface Deployment {
  readonly version: Version
  /** The process dies after `ticks` ticks or at `crashAt` milliseconds, or it hands the session over. */
  readonly end?: { ticks: number } | { crashAt: number } | { handOverAt: number; drain: number }
  /** The replies to the approvals that are open when the process has ended. */
  readonly replies?: Readonly<Partial<Record<Payee, "answer" | "deny" | undefined>>>
}

export interface Scenario {
  readonly shape: keyof typeof shapes
  readonly limit?: keyof typeof limits | undefined
  /** Whether the handler asks a question before it pays. A version without a gate cannot ask. */
  readonly asks?: boolean
  /** Whether every attempt for Ada fails after its payment, and the call may be retried. */
  readonly retries?: boolean
  /** The last version stays deployed, and gets every approval that it asks for. */
  readonly deployments: ReadonlyArray<Deployment>
}

export const payees = ["ada", "bob"] as const
export type Payee = (typeof payees)[number]

export interface Entry {
  readonly what: "began" | "ended" | "paid" | "refunded" | "answer" | "deny"
  readonly to: Payee
  /** The index of the process. */
  readonly by: number
}

class Bank {
  readonly entries: Array<Entry> = []
  /** The payments that nobody has refunded. */
  payments: Array<{ readonly to: Payee; key: string | undefined }> = []
}

const confirm = Question.ask({ prompt: "Pay?", schema: Schema.Boolean })

const toolOf = (version: Version, asks: boolean, bank: Bank, by: number, isAlive: () => boolean) => {
  const { approval, commit, locks, probe, reads, repeat, undo } = version
  const act = <A>(f: () => A) => Effect.suspend(() => (isAlive() ? Effect.sync(f) : Effect.never))
  const write = (what: Entry["what"], to: Payee) => void bank.entries.push({ what, to, by })
  const slowly = (f: () => void) => Effect.andThen(Effect.delay(act(f), 10), Effect.sleep(10))
  const pay = (to: Payee, key: string) =>
    slowly(() => {
      const sent = repeat === "keyed" || probe === true || undo !== undefined ? key : undefined
      const same = bank.payments.find((one) => one.to === to && (repeat === "natural" || one.key === key))
      if (same !== undefined && repeat !== "never") return void (same.key ??= sent)
      bank.payments.push({ to, key: sent })
      write("paid", to)
    })
  const compensate = ({ key }: { readonly key: string }) =>
    slowly(() => {
      for (const payment of bank.payments) if (payment.key === key) write("refunded", payment.to)
      bank.payments = bank.payments.filter((payment) => payment.key !== key)
    })
  const request = (to: Payee) =>
    commit === "marked"
      ? Commit.run((key) => pay(to, key), undo === "atCommit" ? { compensate } : {})
      : Effect.flatMap(Attempt.current, (own) => pay(to, own.idempotencyKey))
  const contract = Contract.make({
    effect: "additive",
    commit,
    repeat,
    ...(undo && { compensate: undo === "custom" ? compensate : undo }),
    ...(probe && { probe: ({ key }) => act(() => bank.payments.some((payment) => payment.key === key)) }),
    ...(locks && { resource: "account" })
  })
  return Tool.make("pay", {
    parameters: Schema.Struct({ to: Schema.Literals(payees), fails: Schema.Boolean }),
    failure: Schema.String,
    contract: reads ? Contract.readOnly : contract,
    ...(approval && { approval }),
    handler: ({ fails, to }) =>
      act(() => write("began", to)).pipe(
        Effect.andThen(Effect.sleep(10)),
        Effect.andThen(asks && (reads || commit === "marked") ? Effect.orDie(confirm) : Effect.void),
        Effect.andThen(reads ? Effect.sleep(20) : request(to)),
        Effect.andThen(Effect.sleep(10)),
        Effect.andThen(fails ? Effect.fail("no receipt") : Effect.void),
        Effect.ensuring(act(() => write("ended", to)))
      )
  })
}

type Pay = (to: Payee, fails?: boolean) => Plan.Plan<unknown, unknown>

const both = (pay: Pay) => Plan.all({ ada: Plan.settled(pay("ada")), bob: Plan.settled(pay("bob")) })
const failing = (plan: Plan.Plan<unknown, unknown>) =>
  Plan.atomic(Plan.all({ plan, taxi: Plan.effect(Effect.delay(Effect.fail("no taxi"), 110), Contract.readOnly) }))
const inHandler = (plan: Plan.Plan<unknown, unknown>) =>
  Plan.effect(Effect.andThen(Fanout.run(plan), Effect.sleep(10)), Contract.compensable({ compensate: "atCommit" }))
const fallback = (pay: Pay) => Plan.firstSuccess({ ada: pay("ada", true), bob: pay("bob") }, { stagger: "infinity" })

export const shapes = {
  both,
  fallback,
  atomic: (pay: Pay) => failing(Plan.all({ ada: pay("ada"), bob: pay("bob") })),
  childInAtomic: (pay: Pay) => failing(inHandler(both(pay))),
  atomicInChild: (pay: Pay) => inHandler(failing(Plan.all({ ada: pay("ada"), bob: pay("bob") }))),
  fallbackInChild: (pay: Pay) => inHandler(fallback(pay))
}

const limits = {
  concurrency: { concurrency: 1 },
  permits: { limits: { concurrency: 1 } },
  budget: { budget: { attempts: 100 } }
}

export const play = async ({ asks = false, deployments, limit, retries = false, shape }: Scenario) => {
  const memory = Log.memory()
  const bank = new Bank()
  const options = limit && limits[limit]
  let result: Report.Report | undefined
  let status = "open"
  const last = { version: deployments.at(-1)!.version, replies: { ada: "answer", bob: "answer" } } as const
  const processes: ReadonlyArray<Deployment> = [...deployments, ...Array.from({ length: 6 }, () => last)]
  for (const [by, { end, replies, version }] of processes.entries()) {
    const dying = dyingLog(memory, end && "ticks" in end ? end.ticks : Infinity)
    let hasCrashed = false
    const isAlive = () => dying.isAlive() && !hasCrashed
    const tool = toolOf(version, asks, bank, by, isAlive)
    const plan: Plan.Plan<unknown, unknown> = shapes[shape]((to, fails = retries && to === "ada") =>
      Plan.call(tool, { to, fails }, retries ? { retry: 1 } : {})
    )
    const program = Effect.gen(function* () {
      result = yield* (yield* Fanout.start(plan, options)).report
    })
    const drain = end && "drain" in end ? end.drain : 0
    const run = Session.run(Effect.scoped(program), {
      id: "s",
      log: dying.log,
      tools: [tool],
      onInterrupt: "handOver",
      drain
    }).pipe(Effect.match({ onSuccess: () => "ended", onFailure: ({ _tag }) => _tag }), withSeededIds(by))
    const crash = Effect.delay(
      Effect.sync(() => (hasCrashed = true)),
      end && "crashAt" in end ? end.crashAt : 60_000
    )
    const limited = Effect.raceFirst(run, Effect.andThen(crash, Effect.never))
    const { exit } = await runProcess(
      end && "handOverAt" in end ? Effect.timeout(limited, end.handOverAt) : limited,
      isAlive,
      14,
      by * 100_000
    )
    status = exit?._tag === "Success" && isAlive() ? exit.value : "cut off"
    if (status === "ended") break
    for (const { call, id, kind, state } of await Effect.runPromise(Session.questions(memory, "s"))) {
      const to = payees.find((to) => call.endsWith(to))!
      const what = replies?.[to]
      if (state !== "open" || what === undefined) continue
      // the log accepts one reply, even if no process has read it yet
      if (kind === "question") await Effect.runPromise(Effect.ignore(Session.answer(memory, "s", id, true)))
      if (kind === "question" || bank.entries.some((one) => isReply(one) && one.to === to)) continue
      await Effect.runPromise(what === "deny" ? Session.deny(memory, "s", id) : Session.answer(memory, "s", id, true))
      bank.entries.push({ what, to, by })
    }
  }
  const journal = await Effect.runPromise(Session.journal(memory, "s"))
  return { bank, journal, processes, report: result, status }
}

const isReply = ({ what }: Entry) => what === "answer" || what === "deny"
