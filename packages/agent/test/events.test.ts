/**
 * The events that a reader of the stream sees, including what agents in tools do.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Attempt, Contract, Question, Questions, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as TestClock from "effect/testing/TestClock"
import { calls } from "./support.ts"

/** One line for each event, with the path of its agent. */
const line = (event: Agent.Event): string => {
  const what = (): string => {
    switch (event._tag) {
      case "Text":
      case "Reasoning":
        return `${event._tag} ${event.delta}`
      case "Called":
        return `Called ${event.calls.map(({ id }) => id).join(" ")}`
      case "Started":
        return `Started ${event.id}`
      case "Progress":
        return `Progress ${event.id} ${event.progress.message}`
      case "Asked":
        return `Asked ${event.id} ${event.question.prompt}`
      case "Settled":
        return `Settled ${event.id} ${event.call.outcome._tag}`
      case "Spent":
        return `Spent ${event.tokens.input + event.tokens.output}`
      case "Ended":
        return `Ended ${event.end._tag}`
      default:
        return event._tag
    }
  }
  return `${event.path} ${event.turn} ${what()}`
}

const agentIn = (name: string, run: Effect.Effect<unknown, unknown>) =>
  Tool.make(name, { contract: Contract.readOnly, handler: () => Effect.asVoid(Effect.orDie(run)) })

const yes = Questions.answering(({ id }, { answer }) => Effect.asVoid(answer(id, true)))

const linesOf = (tools: ReadonlyArray<Tool.Any>, script: ScriptedModel.Script, seconds = 60) =>
  Effect.gen(function* () {
    const lines: Array<string> = []
    const fiber = yield* Agent.stream({ prompt: "go", tools }).pipe(
      Stream.runForEach((event) => Effect.sync(() => lines.push(line(event)))),
      Effect.provide([ScriptedModel.layer(script), yes]),
      Effect.forkChild
    ) as Effect.Effect<Fiber.Fiber<void, unknown>>
    for (let i = 0; i < seconds; i++) yield* TestClock.adjust("1 second")
    yield* Fiber.join(fiber)
    return lines
  })

describe("the stream of an agent", () => {
  it.effect("has the events of an agent in a tool under the path of its call, in order", () =>
    Effect.gen(function* () {
      const Book = Tool.make("book", {
        contract: Contract.readOnly,
        handler: () =>
          Effect.gen(function* () {
            yield* Attempt.progress({ done: 1, message: "looking" })
            yield* Question.ask({ prompt: "Really?", schema: Schema.Boolean })
          })
      })
      const inner = ScriptedModel.layer([calls(["b", "book"]), "Booked."])
      const Booker = agentIn("booker", Effect.provide(Agent.run({ prompt: "Book", tools: [Book] }), inner))
      assert.deepStrictEqual(yield* linesOf([Booker], [calls(["a", "booker"]), "Done."]), [
        "/ 1 TurnBegan",
        "/ 1 Called a",
        "/ 1 Started a",
        "/a 1 TurnBegan",
        "/a 1 Called b",
        "/a 1 Started b",
        "/a 1 Progress b looking",
        "/a 1 Asked b Really?",
        "/a 1 Settled b Succeeded",
        "/a 1 Results",
        "/a 1 Spent 15",
        "/a 2 TurnBegan",
        "/a 2 Text Booked.",
        "/a 2 Spent 30",
        "/a 2 Ended Answered",
        "/ 1 Settled a Succeeded",
        "/ 1 Results",
        "/ 1 Spent 45",
        "/ 2 TurnBegan",
        "/ 2 Text Done.",
        "/ 2 Spent 60",
        "/ 2 Ended Answered"
      ])
    })
  )

  it.effect("says that an agent in a tool was stopped, at any depth", () =>
    Effect.gen(function* () {
      const Wait = Tool.make("wait", { contract: Contract.readOnly, handler: () => Effect.never })
      const deepest = ScriptedModel.layer([calls(["w", "wait"])])
      const C = agentIn("c", Effect.provide(Agent.run({ prompt: "", tools: [Wait] }), deepest))
      const B = agentIn(
        "b",
        Effect.provide(Agent.run({ prompt: "", tools: [C] }), ScriptedModel.layer([calls(["c", "c"])]))
      )
      const Fail = Tool.make("fail", {
        contract: Contract.readOnly,
        failure: Schema.String,
        handler: () => Effect.delay(Effect.fail("no"), "2 seconds")
      })
      const turn = calls(["b", "b"], ["f", "fail", { toolscope_policy: "essential" }])
      const lines = yield* linesOf([B, Fail], [turn, "Done."])
      for (const expected of [
        "/b/c 1 Ended Stopped",
        "/b 1 Ended Stopped",
        "/ 1 Settled b Cancelled",
        "/ 2 Ended Answered"
      ])
        assert.include(lines, expected, lines.join("\n"))
    })
  )
})

it.effect("the stream shows the end of a call before the start of the call that waited for its resource", () =>
  Effect.gen(function* () {
    const contract = Contract.make({ effect: "mutating", resource: "file" })
    const Edit = Tool.make("edit", { contract, handler: () => Effect.void })
    const ids = ["a", "b", "c"]
    const model = ScriptedModel.layer([ids.map((id) => ({ id, call: "edit" })), "Done."])
    const stream = Agent.stream({ prompt: "Edit", tools: [Edit] })
    const events = yield* Effect.provide(Stream.runCollect(stream), model)
    assert.deepStrictEqual(
      events.flatMap((event) => ("id" in event ? [`${event._tag} ${event.id}`] : [])),
      ids.flatMap((id) => [`Started ${id}`, `Settled ${id}`])
    )
  })
)
