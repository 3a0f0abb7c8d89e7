import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Metric from "effect/Metric"
import * as Option from "effect/Option"
import * as Tracer from "effect/Tracer"
import { Model } from "effect/ai"

const Look = Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.succeed(1) })

/** The spans that have a GenAI operation, each below the nearest other one. */
const traced = <E>(program: Effect.Effect<unknown, E>) =>
  Effect.gen(function* () {
    const spans: Array<Tracer.Span> = []
    const tracer = Tracer.make({ span: (options) => spans[spans.push(new Tracer.NativeSpan(options)) - 1]! })
    yield* Effect.withTracer(program, tracer)
    const isGenAi = (span: Tracer.Span) => span.attributes.has("gen_ai.operation.name")
    const pathOf = (span: Tracer.Span | undefined): ReadonlyArray<string> =>
      span === undefined
        ? []
        : [...pathOf(Option.getOrUndefined(span.parent) as Tracer.Span), ...(isGenAi(span) ? [span.name] : [])]
    const lines = spans
      .filter(isGenAi)
      .map((span) => [pathOf(span).join(" > "), span.attributes.get("gen_ai.tool.call.id")].join(" ").trim())
    return { lines, spans }
  })

it.effect("an agent, its model and its tools have the spans of the GenAI conventions", () =>
  Effect.gen(function* () {
    const languageModel = ScriptedModel.layer([[{ call: "look", id: "inner:0" }], "Seen."])
    const Scout = Agent.asTool("scout", { tools: [Look], languageModel })
    const script = ScriptedModel.layer([[{ call: "scout", id: "call_abc", params: { task: "Look" } }], "Done."])
    const agent = Agent.run({ name: "guide", prompt: "Go", tools: [Scout] })
    const stored = Session.run(agent, { id: "s", log: Log.memory() })
    const { lines, spans } = yield* traced(Effect.provide(stored, Model.make("acme", "m1", script)))
    const scout = "invoke_agent guide > execute_tool scout"
    assert.deepStrictEqual(lines, [
      "invoke_agent guide",
      "invoke_agent guide > chat m1",
      `${scout} call_abc`,
      `${scout} > invoke_agent scout`,
      `${scout} > invoke_agent scout > chat`,
      `${scout} > invoke_agent scout > execute_tool look inner:0`,
      `${scout} > invoke_agent scout > chat`,
      "invoke_agent guide > chat m1"
    ])
    assert.isTrue(spans.some(({ name }) => name === "step prompt"))
    assert.isTrue(spans.every(({ status }) => status._tag === "Ended"))
    const timed = (yield* Metric.snapshot).filter(({ id }) => id === "gen_ai.execute_tool.duration")
    assert.deepStrictEqual(timed.map(({ attributes }) => attributes?.["gen_ai.tool.name"]).sort(), ["look", "scout"])
  }).pipe(Effect.provideService(Metric.MetricRegistry, new Map()))
)

it.effect("a tool that runs within the call of the model is still a tool", () =>
  Effect.gen(function* () {
    const looked = Effect.orDie(Fanout.run(Plan.call(Look, {})))
    const agent = Agent.run({ prompt: "Go", tools: [], shorten: (history) => Effect.as(looked, history) })
    const { spans } = yield* traced(Effect.provide(agent, ScriptedModel.layer(["Done."])))
    const names = spans.filter(({ attributes }) => attributes.has("gen_ai.operation.name")).map(({ name }) => name)
    assert.deepStrictEqual(names, ["invoke_agent", "chat", "execute_tool look"])
  })
)
