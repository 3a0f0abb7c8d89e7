/**
 * A child run that still works keeps its caller from being suspended, and its effects are reported after a handover.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Question, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import { TestClock } from "effect/testing"
import { finish } from "./replays.ts"

const caller = Contract.make({ effect: "additive", commit: "marked", compensate: () => Effect.void })
const question = Question.ask({ prompt: "go", schema: Schema.String })

for (const order of ["after", "before"])
  it.effect(
    `a handler that asks ${order} it begins a slow child run is not left behind, and its atomic is undone`,
    () =>
      Effect.gen(function* () {
        const done: Array<string> = []
        const contract = Contract.compensable({ compensate: () => Effect.sync(() => done.push("undone")) })
        const Book = Tool.make("book", {
          contract,
          handler: () =>
            Effect.delay(
              Effect.sync(() => void done.push("booked")),
              "10 seconds"
            )
        })
        const both: Array<Effect.Effect<unknown, unknown>> = [question, Fanout.run(Plan.call(Book))]
        const agent = Effect.andThen(
          Effect.all(order === "before" ? both : both.toReversed(), { concurrency: 2 }),
          Effect.fail("no")
        )
        const log = Log.memory()
        yield* finish(Fanout.run(Plan.atomic(Plan.effect(agent, caller))), log)
        yield* TestClock.adjust("1 minute")
        const [call] = (yield* Session.runs(log, "s"))[0]!.report.calls
        assert.deepStrictEqual(
          [done, call!.leftBehind, call!.effects.map(({ state }) => state)],
          [["booked", "undone"], false, ["compensated"]]
        )
      })
  )

for (const interruption of ["never", "anywhere"] as const)
  for (const deadline of [1_200, 1_500, 2_400])
    it.effect(
      `an atomic that is stopped ${deadline} ms into a handover undoes its child run (interruption ${interruption})`,
      () =>
        Effect.gen(function* () {
          const booked = new Set<string>()
          const compensate = () => Effect.sync(() => booked.delete("room"))
          const contract = Contract.make({ effect: "additive", interruption, compensate })
          const handler = () =>
            Effect.andThen(
              Effect.sync(() => booked.add("room")),
              Effect.sleep("5 seconds")
            )
          const Book = Tool.make("book", { contract, handler: () => Effect.ensuring(handler(), Effect.sleep(1_000)) })
          const plan = Plan.atomic(Plan.deadline(Plan.effect(Fanout.run(Plan.call(Book)), caller), deadline))
          const log = Log.memory()
          const run = Session.run(Effect.ignore(Fanout.run(plan)), {
            id: "s",
            log,
            tools: [Book],
            onInterrupt: "handOver",
            drain: 1_000
          })
          const first = yield* Effect.forkChild(run)
          yield* TestClock.adjust(10)
          yield* Effect.forkChild(Fiber.interrupt(first))
          for (let i = 0; i < 100; i++) yield* TestClock.adjust(100)
          const second = yield* Effect.forkChild(run)
          yield* TestClock.adjust("1 minute")
          yield* Fiber.join(second)
          const [call] = (yield* Session.runs(log, "s"))[0]!.report.calls
          assert.lengthOf(call!.effects, 1, JSON.stringify(call))
          assert.isEmpty(booked, JSON.stringify(call))
        })
    )
