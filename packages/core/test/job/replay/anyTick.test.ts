/**
 * A program continues from every prefix of its log, as if its process had died after that tick.
 */
import { assert, it } from "@effect/vitest"
import { Attempt, Fanout, Log, Plan, Question, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import { TestClock } from "effect/testing"
import { no, reading } from "../../support.ts"

const ask = (prompt: string) => Plan.effect(Question.ask({ prompt, schema: Schema.Number }), reading)

const resultOf = Effect.fn(function* <A, E>(program: Effect.Effect<A, E>, log: Log.Log) {
  const fiber = yield* Effect.forkChild(Session.run(program, { id: "s", log }))
  while (fiber.pollUnsafe() === undefined) yield* TestClock.adjust(10)
  return yield* fiber.pollUnsafe()!
})

const prefixesOf = Effect.fn(function* (log: Log.Log) {
  const ticks = yield* log.read("s")
  const prefixes = ticks.map(() => Log.memory())
  for (const [i, prefix] of prefixes.entries()) ticks.slice(0, i + 1).forEach((yield* prefix.open("s")).append)
  return prefixes
})

/** The prompts that a program is suspended with. */
const promptsOf = (program: Effect.Effect<unknown>, log: Log.Log) =>
  Effect.map(Effect.flip(resultOf(program, log)), (error) =>
    error._tag === "Suspended" ? error.questions.map(({ prompt }) => prompt) : []
  )

const thenAsks = (first: Plan.Plan<unknown, unknown>) =>
  Effect.andThen(Effect.exit(Fanout.run(first)), Effect.orDie(Fanout.run(ask("needed"))))

it.effect("a suspension lists no question that was withdrawn after the restart", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const program = thenAsks(Plan.all([ask("not needed"), no("sold out", 5)]))
    yield* promptsOf(program, log)
    for (const prefix of yield* prefixesOf(log)) assert.deepStrictEqual(yield* promptsOf(program, prefix), ["needed"])
  })
)

for (const [when, programOf] of Object.entries({
  "its run closes": thenAsks,
  "its run stays open": (first: Plan.Plan<unknown, unknown>) =>
    Effect.orDie(Fanout.run(Plan.all({ first: Plan.settled(first), needed: ask("needed") })))
}))
  it.effect(`the question of a child run is withdrawn if its caller is stopped before it runs again, and ${when}`, () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const asks = Plan.effect(Fanout.run(ask("not needed")), reading)
      const pay = Tool.make("pay", { contract: reading, approval: "always", handler: () => Effect.void })
      const program = programOf(Plan.all({ approved: Plan.call(pay), asks }))
      const approvalIn = (log: Log.Log) =>
        Effect.map(Session.questions(log, "s"), (questions) => questions.find(({ kind }) => kind === "approval"))
      yield* promptsOf(program, log)
      yield* Session.deny(log, "s", (yield* approvalIn(log))!.id)
      yield* promptsOf(program, log)
      for (const prefix of yield* prefixesOf(log))
        if ((yield* approvalIn(prefix))?.state === "denied")
          assert.deepStrictEqual(yield* promptsOf(program, prefix), ["needed"])
    })
  )

it.effect("a retry follows even if the process dies while its schedule is deciding", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const retry = Schedule.tap(Schedule.recurs(1), () => Effect.sleep(5))
    const flaky = Effect.flatMap(Attempt.current, ({ attempt }) => (attempt === 1 ? Effect.fail("busy") : Effect.void))
    const program = Effect.timeout(Fanout.run(Plan.effect(flaky, reading, { retry })), 1_000)
    yield* resultOf(program, log)
    for (const prefix of yield* prefixesOf(log)) yield* resultOf(program, prefix)
  })
)

it.effect("a budget counts a child run once, even if the process dies again before its caller is repeated", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const spends = Plan.effect(Attempt.spend({ euros: 1 }), reading)
    const program = Effect.gen(function* () {
      const session = yield* Session.make({ budget: { costs: { euros: 10 } } })
      yield* session.fanout(Plan.effect(Effect.andThen(Fanout.run(spends), Effect.sleep(5)), reading))
      return session.usage()["euros"]!.used
    }).pipe(Effect.scoped)
    yield* resultOf(program, log)
    for (const second of yield* prefixesOf(log)) {
      yield* resultOf(program, second)
      for (const third of yield* prefixesOf(second)) assert.strictEqual(yield* resultOf(program, third), 1)
    }
  })
)
