/**
 * Jobs that have failed in an outage, beside sessions that only look like them. Their process is still alive.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { DatabaseSync } from "node:sqlite"
import { folder, inProcess } from "../command.ts"

const { irreversible, readOnly } = Contract
const away = () =>
  new Promise((_, reject) => setTimeout(reject, 100, Object.assign(new Error("away"), { status: 503 })))
const Rates = Tool.fromPromise("rates", { contract: readOnly, execute: away })
const Mail = Tool.make("mail", { contract: irreversible, handler: () => Effect.void })
const Pay = Tool.make("pay", { contract: irreversible, approval: "always", handler: () => Effect.void })
const Quote = Tool.composite("quote", { tools: [Rates], handler: () => Effect.orDie(Fanout.call(Rates)) })

const ended: Record<string, Effect.Effect<unknown, unknown>> = {
  read: Fanout.call(Rates),
  inside: Fanout.call(Quote),
  mailed: Fanout.run(Plan.all([Plan.call(Mail), Plan.call(Rates)])),
  asks: Fanout.call(Pay)
}

const running = (begun: Effect.Effect<unknown>): typeof ended => {
  const hang = (contract: Contract.Contract) =>
    Fanout.call(Tool.make("hang", { contract, handler: () => Effect.andThen(begun, Effect.never) }))
  const Nap = Tool.composite("nap", { tools: [Mail], handler: () => Effect.andThen(begun, Session.pause("30 days")) })
  return { reading: hang(readOnly), writing: hang(irreversible), pausing: Fanout.call(Nap) }
}

it.live("the list tells a stalled job from a running one, and only --stalled deletes it", () =>
  Effect.gen(function* () {
    const file = (yield* Effect.acquireDisposable(Effect.sync(folder))).path("log.db")
    const log = yield* SqliteLog.make(file)
    const asJob = (id: string, job: Effect.Effect<unknown, unknown>) =>
      job.pipe(Session.resumable(id), Effect.provideService(Log.Current, log), Effect.exit)
    for (const [id, job] of Object.entries(ended)) yield* asJob(id, job)
    const begun = Latch.makeUnsafe()
    for (const [id, job] of Object.entries(running(begun.open))) {
      yield* Effect.forkChild(asJob(id, job))
      yield* Effect.andThen(begun.await, begun.close)
    }
    // the command takes its own process for a dead one, and that of another machine for alive
    const database = new DatabaseSync(file, { timeout: 5_000 })
    database.exec("UPDATE toolscope_sessions SET host = 'elsewhere'")
    database.close()
    const command = (...args: ReadonlyArray<string>) =>
      Effect.promise(() => inProcess(["sessions", ...args, "--log", file]))
    const json = (...args: ReadonlyArray<string>) =>
      Effect.map(command(...args, "--json"), ({ stdout }) => JSON.parse(stdout))

    const { sessions } = yield* json("list")
    assert.sameMembers(
      sessions.map(({ id, stalled, state }: any) => [id, state, stalled].join(" ").trim()),
      [
        ...["read", "inside", "mailed"].map((id) => `${id} unfinished true`),
        ...["reading", "writing", "pausing"].map((id) => `${id} running`),
        "asks suspended"
      ]
    )
    const { stdout } = yield* command("list", "--state", "stalled")
    assert.lengthOf(stdout.match(/unfinished \(stalled\)/g)!, 3)
    assert.notInclude(stdout, "running")

    assert.include((yield* command("delete", "read", "--stalled")).stderr, "--stalled applies only to --before")
    assert.isEmpty((yield* json("delete", "--before", "2100-01-01")).deleted)
    assert.isEmpty((yield* json("delete", "--before", "1 hour", "--stalled")).deleted)
    // a read that is older than the limit counts as left, whichever process the log names
    const { deleted } = yield* json("delete", "--before", "2100-01-01", "--keep-open", "--stalled")
    assert.sameMembers(deleted, ["read", "inside", "mailed", "reading"])
  })
)

it.live("a job that is retried says so, although its report no longer has the failure", () =>
  Effect.gen(function* () {
    const file = (yield* Effect.acquireDisposable(Effect.sync(folder))).path("log.db")
    const log = yield* SqliteLog.make(file)
    const statuses = [403, 429]
    const execute = async () => (statuses.length > 0 ? Promise.reject({ status: statuses.shift() }) : "sent")
    const Invoice = Tool.fromPromise("invoice", { contract: Contract.request(), execute })
    const runJob = Effect.isSuccess(Session.run(Fanout.call(Invoice), { id: "order", log }))
    const command = (action: string) => Effect.promise(() => inProcess(["sessions", action, "order", "--log", file]))

    yield* runJob
    assert.include((yield* command("retry")).stdout, "order continues at its failed call: run it once more")
    assert.isFalse(yield* runJob)
    assert.include((yield* command("show")).stdout, "it has failed only for now")
    assert.isTrue(yield* runJob)
    assert.include((yield* command("show")).stdout, "invoice had failed, and was retried 2 times")
    assert.include((yield* command("retry")).stderr, "job order cannot be retried: it has not failed")
  })
)

it.live("a job whose code has handled the failure of its last call is listed as succeeded", () =>
  Effect.gen(function* () {
    const file = (yield* Effect.acquireDisposable(Effect.sync(folder))).path("log.db")
    const log = yield* SqliteLog.make(file)
    const Charge = Tool.fromPromise("charge", {
      contract: Contract.request(),
      execute: () => Promise.reject({ status: 402 })
    })
    yield* Session.run(
      Effect.orElseSucceed(Fanout.call(Charge), () => "declined"),
      { id: "handled", log }
    )
    yield* Effect.ignore(Session.run(Fanout.call(Charge), { id: "unhandled", log }))
    for (const [id, state] of [
      ["handled", "succeeded"],
      ["unhandled", "failed"]
    ] as const) {
      const { stdout } = yield* Effect.promise(() =>
        inProcess(["sessions", "list", "--state", state, "--log", file, "--json"])
      )
      assert.deepStrictEqual(stdout.match(/(un)?handled/g)?.slice(0, 1), [id])
    }
  })
)
