/**
 * `npm run bench features [-- --calls 100000] [-- --only TEXT] [-- --json]` checks that the time of a fan-out grows linearly, whichever feature
 * it uses. Compares the cost of a call in a large plan with that in a plan of a tenth of the size. Exits with 1 if a ratio is over its limit.
 */
import { Commit, Contract, Fanout, Log, Plan, Question, Questions, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import * as References from "effect/References"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Semaphore from "effect/Semaphore"
import { parseArgs } from "node:util"

const { values: flags } = parseArgs({
  options: {
    calls: { type: "string", default: "20000" },
    only: { type: "string", default: "" },
    json: { type: "boolean", default: false }
  }
})
const calls = Number(flags.calls)
if (!(calls >= 100 && calls % 100 === 0)) {
  console.error(`--calls must be a multiple of 100, such as 20000, got ${flags.calls}`)
  process.exit(2)
}

/** Quadratic time would give 10. Caches and the garbage collector account for up to 2. */
const limit = 3

const wait = Effect.promise(() => Promise.resolve(1))
const compensate = () => Effect.void
const callOf = (name: string, effect: Effect.Effect<unknown, unknown>, contract = Contract.readOnly) =>
  Plan.call(Tool.make(name, { contract, failure: Schema.Unknown, handler: () => effect }))

let resources = 0
const read = callOf("read", wait)
const fail = callOf("fail", Effect.flip(wait))
const hang = callOf("hang", Effect.never)
const book = callOf("book", wait, Contract.compensable({ compensate }))
const gated = Contract.compensable({ compensate: "atCommit" })
const commitOnce = Commit.run(wait, { compensate })
const commit = callOf("commit", commitOnce, gated)
const lock = callOf("lock", wait, Contract.make({ effect: "mutating", resource: () => `file ${resources++}` }))
const hog = callOf("hog", Effect.never, Contract.make({ effect: "mutating", resource: "database" }))
const ask = callOf("ask", Question.ask({ prompt: "Continue?", schema: Schema.Boolean }))
const retried = Plan.effect(Effect.flip(wait), Contract.readOnly, { retry: Schedule.recurs(1) })
const stubborn = callOf("stubborn", Effect.uninterruptible(Effect.never))
const stubbornBooking = callOf("stubborn", Effect.uninterruptible(Effect.never), Contract.compensable({ compensate }))
const parent = callOf("parent", Fanout.run(read))

type Run = Effect.Effect<unknown, unknown>

const times = <A>(length: number, child: A): Array<A> => Array.from({ length }, () => child)
const run = (plan: Plan.Plan<unknown, unknown>, options: Fanout.Options = {}): Run =>
  Fanout.run(plan, { timeout: "1 hour", undo: "1 hour", ...options })
const all = (n: number, child: Plan.Plan<unknown, unknown>, options?: Fanout.Options) =>
  run(Plan.all(times(n, child)), options)
const undone = (children: ReadonlyArray<Plan.Plan<unknown, unknown>>) =>
  Plan.settled(Plan.atomic(Plan.all([...children, fail])))
const answered = (fanout: Run) =>
  Effect.provide(
    fanout,
    Questions.answering(({ id }, { answer }) => Effect.andThen(wait, answer(id, true)))
  )

const oneByOne = (fanout: Run) => {
  const person = Semaphore.makeUnsafe(1)
  return Effect.provide(
    fanout,
    Questions.answering(({ id }, { answer }) => person.withPermit(Effect.andThen(Effect.sleep(0), answer(id, true))))
  )
}
const quietly = (fanout: Run) => Effect.provideService(fanout, References.MinimumLogLevel, "None")
const repeated = (n: number, step: Run): Run => Effect.forEach(times(n, step), (step) => step)

const storedAndRead = (program: Run): Run => {
  const log = Log.memory()
  return Effect.andThen(Session.run(program, { id: "session", log }), Session.runs(log, "session"))
}

const storedAndReplayed = (program: Run): Run => {
  const once = Effect.catchIf(
    Session.run(program, { id: "session", log: Log.memory() }),
    Predicate.isTagged("Suspended"),
    () => Effect.void
  )
  return Effect.andThen(once, once)
}

const features: { readonly [name: string]: (n: number) => Run } = {
  all: (n) => all(n, read),
  advisory: (n) => run(Plan.all(times(n, Plan.advisory(read)))),
  quorum: (n) => run(Plan.quorum(n, times(n, read))),
  "a quorum that must agree": (n) => run(Plan.quorum(n, times(n, read), { agree: true })),
  fallbacks: (n) => run(Plan.firstSuccess([...times(n, fail), read], { stagger: "infinity" })),
  "races that undo their losers": (n) => all(n / 2, Plan.firstSuccess([book, book])),
  deadlines: (n) => all(n, Plan.deadline(read, "1 hour")),
  retries: (n) => all(n, Plan.settled(retried)),
  timeouts: (n) => all(n, Plan.settled(hang), { concurrency: n, timeout: 1 }),
  "calls that are left behind": (n) =>
    quietly(run(Plan.settled(Plan.all([...times(n, stubborn), fail])), { concurrency: n + 1, drain: 1 })),
  "calls that are left behind, and can be undone": (n) =>
    quietly(run(undone(times(n, stubbornBooking)), { concurrency: n + 1, drain: 1 })),
  "one stop for all calls": (n) => run(undone(times(n, hang)), { concurrency: n + 1, drain: "1 hour" }),
  "the gate": (n) => all(n, commit),
  "one atomic that is undone": (n) => run(undone(times(n, book))),
  "atomics that succeed": (n) => all(n, Plan.atomic(book)),
  "atomics that are undone": (n) => all(n / 2, undone([book])),
  budget: (n) => all(n, read, { budget: { calls: n } }),
  permits: (n) => all(n, read, { concurrency: n, limits: { tools: { read: 8 }, waiting: Infinity } }),
  resources: (n) => all(n, lock, { concurrency: n }),
  "resources, with a blocked call first in the queue": (n) =>
    run(Plan.quorum(n, [hog, hog, ...times(n, lock)]), { concurrency: n + 2 }),
  approvals: (n) => answered(all(n, read, { approval: "always" })),
  questions: (n) => answered(all(n, ask)),
  "deadlines that pause for questions": (n) => answered(all(n, Plan.deadline(ask, "1 hour"))),
  "questions that are answered one by one": (n) => oneByOne(all(n, ask)),
  "child runs": (n) => all(n, parent),
  "one child run that is undone": (n) => run(undone([callOf("agent", all(n, book))]), { concurrency: 1 }),
  "undone commits in one handler": (n) =>
    run(undone([callOf("import", repeated(n, commitOnce), gated)]), { concurrency: 1 }),
  "child runs with side effects in one handler": (n) => run(callOf("agent", repeated(n, run(book)))),
  "parallel fan-outs of a stored program": (n) => {
    const slow = callOf("slow", Semaphore.makeUnsafe(1).withPermit(Effect.sleep(0)))
    return storedAndReplayed(Effect.all(times(n, run(slow)), { concurrency: n }))
  },
  "log and replay": (n) => storedAndReplayed(all(n, book)),
  "suspension and replay": (n) => storedAndReplayed(all(n, ask)),
  "approvals, suspension and replay": (n) => storedAndReplayed(all(n, read, { approval: "always" })),
  "steps and replay": (n) => storedAndReplayed(repeated(n, Session.step("step", wait, { success: Schema.Number }))),
  "fan-outs of a session": (n) =>
    Effect.scoped(Effect.flatMap(Session.make(), (session) => repeated(n, session.fanout(read)))),
  "child runs, read from the log": (n) => storedAndRead(all(n, parent)),
  "questions, read from the log": (n) => storedAndRead(answered(repeated(n, run(ask))))
}

/** Microseconds per call. */
const costOf = async (feature: (n: number) => Run, n: number, runs: number): Promise<number> => {
  const started = performance.now()
  for (let i = 0; i < runs; i++) await Effect.runPromise(feature(n))
  return ((performance.now() - started) * 1_000) / (n * runs)
}

const rows = []
for (const [name, feature] of Object.entries(features).filter(([name]) => name.includes(flags.only))) {
  console.error(name)
  await costOf(feature, calls / 10, 1)
  const small = await costOf(feature, calls / 10, 3)
  const large = await costOf(feature, calls, 1)
  rows.push({ name, small, large, ratio: large / small })
}

if (flags.json) console.log(JSON.stringify({ node: process.version, calls, limit, rows }, null, 2))
else {
  const [few, many] = [calls / 10, calls].map((n) => n.toLocaleString("en"))
  console.log(`| feature | µs per call among ${few} | among ${many} | ratio |\n| --- | ---: | ---: | ---: |`)
  for (const { large, name, ratio, small } of rows)
    console.log(
      `| ${name} | ${small.toFixed(0)} | ${large.toFixed(0)} | ${ratio.toFixed(1)}${ratio > limit ? " OVER" : ""} |`
    )
}
if (rows.some(({ ratio }) => ratio > limit)) process.exitCode = 1
