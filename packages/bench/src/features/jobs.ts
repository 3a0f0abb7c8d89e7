/** The features of a job, through Effect on SQLite, and through a `Program`. */
import { Program, Runner } from "@toolscope/cluster"
import { Contract, Fanout, Inbox, type Log, Plan, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Queue from "effect/Queue"
import * as Schema from "effect/Schema"
import assert from "node:assert"
import {
  badGateway,
  type Feature,
  forbidden,
  numbersBelow,
  tooManyRequests,
  typedValueOf,
  type Work
} from "./feature.ts"

const parameters = Schema.Struct({ i: Schema.Int })

const writeWith = (handler: (i: number) => Work, approval: "always" | "never" = "never") => {
  const contract = Contract.request({ landsWithin: 0 })
  const Write = Tool.make("write", {
    parameters,
    failure: Schema.Unknown,
    contract,
    approval,
    handler: ({ i }) => handler(i)
  })
  return (i: number) => Plan.call(Write, { i })
}

const write = writeWith(() => Effect.void)
const writeAfterApproval = writeWith(() => Effect.void, "always")

/** The write with this number fails once. */
const writeFailingOnce = (failingNumber: number, error: Error) => {
  const errors = [error]
  return writeWith((i) => (i === failingNumber && errors.length > 0 ? Effect.fail(errors.pop()) : Effect.void))
}

const repeat = (n: number, step: (i: number) => Work): Work => Effect.forEach(numbersBelow(n), step)
const inOnePlan = (n: number, call: (i: number) => Plan.Plan<unknown, unknown>): Work =>
  Fanout.run(Plan.all(numbersBelow(n).map(call)))

/** Code that runs to its end by itself. */
const codeByFeature: Readonly<Record<string, (n: number) => Work>> = {
  steps: (n) => repeat(n, (i) => Session.step(`step ${i}`, Effect.succeed(i), { success: Schema.Int })),
  writes: (n) => repeat(n, (i) => Fanout.run(write(i))),
  "payments under `once`": (n) => {
    const Pay = Tool.make("pay", { parameters, contract: Contract.once(["i"]), handler: () => Effect.void })
    return repeat(n, (i) => Fanout.call(Pay, { i }))
  },
  "typed values": (n) =>
    inOnePlan(
      n,
      writeWith((i) => Effect.succeed(typedValueOf(i)))
    ),
  patches: (n) => repeat(n, (i) => Effect.andThen(Session.patched(`patch ${i}`), Fanout.run(write(i)))),
  sleeps: (n) => repeat(n, (i) => Effect.andThen(Effect.sleep(1), Fanout.run(write(i))))
}

const job = (
  name: string,
  usualSize: number,
  prepare: (n: number, log: Log.Log) => Effect.Effect<Work, unknown>
): Feature => ({
  name: `job: ${name}`,
  usualSize,
  prepare: (n) => Effect.flatMap(SqliteLog.make(":memory:"), (log) => prepare(n, log))
})

const answerAll = (log: Log.Log, id: string): Work =>
  Effect.flatMap(
    Session.questions(log, id),
    Effect.forEach((question) => Session.answer(log, id, question.id, true))
  )

/** Makes `n` jobs that wait for an approval. Returns the code that continues one. */
const suspendJobs = (n: number, log: Log.Log) => {
  const runJob = (i: number) => Session.run(Fanout.run(writeAfterApproval(i)), { id: `job ${i}`, log })
  return Effect.as(
    repeat(n, (i) => Effect.flip(runJob(i))),
    runJob
  )
}

export const jobFeatures: ReadonlyArray<Feature> = [
  ...Object.entries(codeByFeature).map(([name, code]) =>
    job(`${name}, and their replay`, 50, (n, log) => {
      // the last question keeps the job open, so that its second run replays it
      const run = Session.run(Effect.andThen(code(n), Fanout.run(writeAfterApproval(-1))), { id: "job", log })
      return Effect.succeed(Effect.all([Effect.flip(run), answerAll(log, "job"), run]))
    })
  ),
  job("answering the approvals of one plan", 50, (n, log) => {
    const run = Session.run(inOnePlan(n, writeAfterApproval), { id: "job", log })
    return Effect.as(Effect.flip(run), Effect.andThen(answerAll(log, "job"), run))
  }),
  job("closing the entries of one plan", 50, (n, log) =>
    Effect.gen(function* () {
      const lose = writeWith(() => Effect.fail(badGateway))
      yield* Session.run(
        inOnePlan(n, (i) => Plan.settled(lose(i))),
        { id: "job", log }
      )
      const { items } = yield* Inbox.list(log, { limit: 1_000 })
      assert.strictEqual(items.length, Math.min(n, 1_000))
      return Effect.forEach(items, ({ id }) => Inbox.close(log, id, "happened"))
    })
  ),
  job("a retry after many writes", 50, (n, log) => {
    const writeOrFail = writeFailingOnce(n - 1, forbidden)
    const run = Session.run(
      repeat(n, (i) => Fanout.run(writeOrFail(i))),
      { id: "job", log }
    )
    return Effect.as(Effect.flip(run), Effect.andThen(Session.retry(log, "job"), run))
  }),
  job("an outage after many writes", 50, (n, log) => {
    const writeOrFail = writeFailingOnce(n - 1, tooManyRequests)
    const run = Session.run(
      repeat(n, (i) => Fanout.run(writeOrFail(i))),
      { id: "job", log }
    )
    return Effect.as(Effect.flip(run), run)
  }),
  job("continuing many waiting jobs", 20, (n, log) =>
    Effect.map(suspendJobs(n, log), (runJob) =>
      repeat(n, (i) => Effect.all([answerAll(log, `job ${i}`), Session.due(log), runJob(i)]))
    )
  ),
  job("stopping many waiting jobs", 20, (n, log) =>
    Effect.map(suspendJobs(n, log), (runJob) =>
      repeat(n, (i) => Effect.andThen(Effect.map(Session.stop(log, `job ${i}`), assert.ok), Effect.exit(runJob(i))))
    )
  )
]

const Batch = Program.make("Batch", { input: Schema.Int })

/** Runs `jobCount` jobs of a `Program` to their ends, while a person closes each entry as happened. */
const runPrograms = Effect.fnUntraced(function* (jobCount: number, code: (job: number) => Work) {
  const alerts = yield* Queue.unbounded<Inbox.Entry>()
  const inbox = { onPerson: (entry: Inbox.Entry) => Queue.offer(alerts, entry) }
  const live = Batch.layer((i) => Effect.asVoid(Effect.orDie(code(i))), { inbox })
  const services = yield* Layer.build(Layer.provideMerge(live, Runner.sqlite(":memory:")))
  const { log } = yield* Effect.provide(Effect.service(Runner.Runner), services)
  const closeEntries = Effect.forever(
    Effect.flatMap(Queue.take(alerts), ({ id }) => Inbox.close(log, id, "happened", { result: "sent" }))
  )
  const runAll = Effect.forEach(numbersBelow(jobCount), (i) => Batch.runToEnd(`job ${i}`, i), { concurrency: jobCount })
  return Effect.raceFirst(Effect.provide(runAll, services), closeEntries)
})

const program = (name: string, usualSize: number, prepare: Feature["prepare"]): Feature => ({
  name: `Program: ${name}`,
  usualSize,
  prepare
})

const writeInDoubt = writeWith(() => Effect.fail(badGateway))

export const programFeatures: ReadonlyArray<Feature> = [
  ...Object.entries(codeByFeature).map(([name, code]) => program(name, 50, (n) => runPrograms(1, () => code(n)))),
  program("many jobs", 10, (n) => runPrograms(n, (i) => Fanout.run(write(i)))),
  program("many jobs that wait for a refused write", 10, (n) => {
    const writes = numbersBelow(n).map((i) => writeFailingOnce(i, tooManyRequests)(i))
    return runPrograms(n, (i) => Effect.forEach(writes.slice(i, i + 1), (plan) => Fanout.run(plan)))
  }),
  program("many jobs that wait for a verdict", 10, (n) => runPrograms(n, (i) => Fanout.run(writeInDoubt(i)))),
  program("one plan that waits for many verdicts", 4, (n) => runPrograms(1, () => inOnePlan(n, writeInDoubt)))
]
