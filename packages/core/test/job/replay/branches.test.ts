/**
 * Random programs under `Session.run`, with parallel branches. Most of their plans look alike, so only the order of the runs tells them apart.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Question, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { scaled } from "../../../../../scripts/vitest/effort.ts"
import { prng } from "../../support.ts"

interface Program {
  readonly run: Effect.Effect<unknown, unknown>
  /** The result if no part receives the values of another. */
  readonly expected: unknown
}

const read = <A, E>(effect: Effect.Effect<A, E>) => Plan.effect(effect, Contract.readOnly)
const keyed = Contract.make({ effect: "mutating", commit: "marked", repeat: "keyed" })

/** Parts of a program that run their own plans and do not branch. */
const leaves: ReadonlyArray<(name: string, millis: number) => Program> = [
  (name, millis) => ({ run: Fanout.run(read(Effect.as(Effect.sleep(millis), name))), expected: name }),
  (name, millis) => {
    const work = Effect.as(Effect.sleep(millis), name)
    return { run: Session.step("step", work, { success: Schema.String }), expected: name }
  },
  (name, millis) => {
    const ask = Question.ask({ prompt: name, schema: Schema.String })
    return { run: Fanout.run(read(Effect.andThen(Effect.sleep(millis), ask))), expected: `answer to ${name}` }
  },
  (name, millis) => {
    const commit = Commit.run(() => Effect.as(Effect.sleep(1), name))
    return { run: Fanout.run(Plan.effect(Effect.tap(commit, Effect.sleep(millis)), keyed)), expected: name }
  },
  (name, millis) => {
    const slow = Effect.timeoutOption(Fanout.run(read(Effect.never)), millis)
    return { run: Effect.map(slow, ({ _tag }) => [name, _tag]), expected: [name, "None"] }
  },
  (name, millis) => {
    const fails = Fanout.run(read(Effect.delay(Effect.fail(name), millis)))
    return { run: Effect.as(Effect.flip(fails), `${name} failed`), expected: `${name} failed` }
  },
  (name, millis) => {
    // the value is known before the run has drained
    const work = read(Effect.as(Effect.sleep(millis), name))
    const plan = Plan.firstSuccess({ work, loser: read(Effect.uninterruptible(Effect.sleep(200))) })
    const next = Effect.flatMap(Fanout.start(plan), ({ value }) => Effect.all([value, Fanout.run(work)]))
    return { run: Effect.scoped(next), expected: [name, name] }
  },
  (name, millis) => {
    const work = read(Effect.as(Effect.sleep(millis), name))
    const planner = Effect.gen(function* () {
      const session = yield* Session.make()
      const first = yield* session.fanout(work)
      yield* Effect.forkChild(Effect.exit(session.fanout(read(Effect.never))))
      yield* Effect.yieldNow
      return [first, yield* session.replan(work)]
    })
    return { run: Effect.scoped(planner), expected: [name, name] }
  }
]

/** A part of a program that pauses between its plans. */
const pauses = (name: string, millis: number): Program => {
  const work = (millis: number) => Fanout.run(read(Effect.as(Effect.sleep(millis), name)))
  return { run: Effect.all([work(millis), Effect.delay(work(1), 61 - millis)]), expected: [name, name] }
}

const programOf = (random: ReturnType<typeof prng>): Program => {
  let names = 0
  const make = (depth: number, isInHandler = false): Program => {
    const kind = depth === 0 ? 0 : random.int(6)
    const known = isInHandler ? leaves : [...leaves, pauses, pauses, pauses, pauses]
    if (kind < 2) return random.pick(known)(`n${++names}`, 1 + random.int(60))
    if (kind === 2) {
      const { expected, run } = make(depth - 1, true)
      return { run: Fanout.run(read(Effect.orDie(run))), expected }
    }
    const parts = Array.from({ length: 2 + random.int(2) }, () => make(depth - 1, isInHandler))
    const concurrency = kind === 3 ? 1 : "unbounded"
    return {
      run: Effect.all(
        parts.map(({ run }) => run),
        { concurrency }
      ),
      expected: parts.map(({ expected }) => expected)
    }
  }
  return make(3)
}

/** Runs a program and answers its questions until it has a result. */
const finish = (program: Program["run"], log: Log.Log): Effect.Effect<unknown, unknown> =>
  Effect.catchIf(
    Effect.timeout(Session.run(program, { id: "p", log }), "1 minute"),
    (error) => (error as { readonly _tag: string })._tag === "Suspended",
    () =>
      Effect.gen(function* () {
        for (const { id, prompt, state } of yield* Session.questions(log, "p"))
          if (state === "open") yield* Session.answer(log, "p", id, `answer to ${prompt}`)
        return yield* finish(program, log)
      })
  )

describe("a stored program with parallel branches", () => {
  it.live("gives each branch its own results when it runs again, wherever its process had died", () =>
    Effect.gen(function* () {
      for (let seed = 1; seed <= scaled(25); seed++) {
        const { expected, run } = programOf(prng(seed))
        const log = Log.memory()
        for (const time of ["first", "second"])
          assert.deepStrictEqual(yield* finish(run, log), expected, `seed ${seed}, ${time} time`)
        const ticks = yield* log.read("p")
        for (let died = 1; died < ticks.length; died += 1 + Math.floor(ticks.length / 8)) {
          const rest = Log.memory()
          const { append } = yield* rest.open("p")
          for (const tick of ticks.slice(0, died)) append(tick)
          for (const time of ["first", "second"])
            assert.deepStrictEqual(yield* finish(run, rest), expected, `seed ${seed}, tick ${died}, ${time} time`)
        }
      }
    })
  )

  it.live("ends when it runs again after somebody has interrupted it", () =>
    Effect.gen(function* () {
      for (let seed = 1; seed <= scaled(25); seed++)
        for (const millis of [3, 17, 40, 90]) {
          const { run } = programOf(prng(seed))
          const log = Log.memory()
          yield* Effect.exit(Effect.timeout(Session.run(run, { id: "p", log }), millis))
          const [first, second] = [yield* Effect.exit(finish(run, log)), yield* Effect.exit(finish(run, log))]
          assert.notInclude(String(first), "TimeoutError", `seed ${seed}, after ${millis} ms`)
          assert.strictEqual(String(first), String(second), `seed ${seed}, after ${millis} ms`)
        }
    })
  )
})
