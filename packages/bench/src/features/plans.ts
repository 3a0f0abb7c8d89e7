/** The features of a fan-out, each among `n` calls. */
import { Commit, Contract, Fanout, Log, Plan, Question, Questions, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import * as References from "effect/References"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Semaphore from "effect/Semaphore"
import type { Feature } from "./feature.ts"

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

const plans: { readonly [name: string]: (n: number) => Run } = {
  all: (n) => all(n, read),
  advisory: (n) => run(Plan.all(times(n, Plan.advisory(read)))),
  quorum: (n) => run(Plan.quorum(n, times(n, read))),
  "a quorum that must agree": (n) => run(Plan.quorum(n, times(n, read), { agree: true })),
  "a quorum whose results differ": (n) =>
    Effect.flip(
      run(
        Plan.quorum(
          2,
          Array.from({ length: n }, (_, i) => Plan.effect(Effect.succeed({ i }), Contract.readOnly)),
          { agree: true }
        )
      )
    ),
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

export const planFeatures: ReadonlyArray<Feature> = Object.entries(plans).map(([name, runPlan]) => ({
  name: `plan: ${name}`,
  usualSize: 2_000,
  prepare: (n) => Effect.succeed(Effect.suspend(() => runPlan(n)))
}))
