/**
 * A stop gives the undos inside a handler their `undo` time, and the fan-out still returns within `drain` plus `undo`.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Plan, type Report, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { hangs, reportOf } from "../support.ts"

const booking = (name: string, millis: number) =>
  Tool.make(name, {
    contract: Contract.compensable({ compensate: () => Effect.sleep(millis) }),
    handler: () => Effect.void
  })

const within = (tool: Tool.Any, handler: Effect.Effect<unknown, any>, name = "outer") =>
  Tool.composite(name, { tools: [tool], handler: () => handler })

const ways = (millis: number) => {
  const Book = booking("book", millis)
  const plan = Fanout.run(Plan.atomic(Plan.all([Plan.call(Book), hangs()])))
  const Inner = within(Book, plan, "inner")
  return {
    "a plan in a handler": Plan.effect(plan, Contract.readOnly),
    "a scope in a tool made of tools": Plan.call(
      within(Book, Fanout.atomic(Effect.andThen(Fanout.call(Book, {}), Effect.never)))
    ),
    "a plan two levels down": Plan.call(within(Inner, Fanout.call(Inner, {})))
  } as Record<string, Plan.Plan<unknown, unknown>>
}

const statesOf = ({ calls }: Report.Report) =>
  calls.flatMap(({ effects }) => effects.map(({ error, state }) => error ?? state))

for (const way of Object.keys(ways(0)))
  describe(way, () => {
    it.effect("is undone, although that takes longer than drain", () =>
      Effect.map(reportOf(Plan.deadline(ways(4_900)[way]!, 10)), (report) =>
        assert.deepStrictEqual([statesOf(report), report.drained, report.drainMillis], [["compensated"], true, 4_900])
      )
    )
    it.effect("is given up after undo", () =>
      Effect.map(reportOf(Plan.deadline(ways(60_000)[way]!, 10)), (report) =>
        assert.deepStrictEqual([statesOf(report), report.drainMillis], [["not undone within 5000 ms"], 5_000])
      )
    )
  })

it.effect("an undo that its caller cuts short names the time that it really had", () =>
  Effect.gen(function* () {
    const inner = Fanout.run(Plan.atomic(Plan.all([Plan.call(booking("book", 9_000)), hangs()])))
    const report = yield* reportOf(Plan.deadline(Plan.effect(inner, Contract.readOnly), 10), { undo: 1_000 })
    assert.deepStrictEqual(statesOf(report), ["not undone within 2750 ms, because its caller had to stop"])
  })
)

it.effect("a handler that ignores the stop is left behind soon after its undos", () =>
  Effect.gen(function* () {
    const inner = Fanout.run(Plan.atomic(Plan.all([Plan.call(booking("book", 3_000)), hangs()])))
    const deaf = Plan.effect(Effect.ensuring(inner, Effect.never), Contract.readOnly)
    const report = yield* reportOf(Plan.deadline(deaf, 10))
    assert.deepStrictEqual([statesOf(report), report.drained], [["compensated"], false])
    assert.isAtMost(report.drainMillis, 3_100)
  })
)

it.effect("a scope around the call gets the rest of undo", () =>
  Effect.gen(function* () {
    const plan = Plan.atomic(
      Plan.all([Plan.call(booking("flight", 60_000)), ways(4_000)["a scope in a tool made of tools"]!])
    )
    const report = yield* reportOf(Plan.deadline(plan, 10))
    assert.match(
      statesOf(report).join(),
      /^not undone within \d+ ms, because undos inside its calls took the rest,compensated$/
    )
    assert.isAtMost(report.drainMillis, 7_000)
  })
)
