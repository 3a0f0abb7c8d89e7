/**
 * Requests that only some providers refuse.
 */
import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { AiError, Tool as AiTool, LanguageModel, type Prompt } from "effect/ai"

interface Request {
  readonly prompt: Prompt.Prompt
  readonly toolkit: { readonly tools: Record<string, AiTool.AnyDynamic> }
}

/** A stored chat whose provider refuses requests with the words that `rule` returns. */
const chatWith = (
  rule: (request: Request) => string | false,
  script: ScriptedModel.Script,
  tools: Array<Tool.Any> = []
) => {
  const [log, requests] = [Log.memory(), [] as Array<Request>]
  const strict = Effect.map(Effect.service(LanguageModel.LanguageModel), (model) => ({
    ...model,
    streamText: (request: any) => {
      requests.push(request)
      const description = rule(request)
      if (description === false) return model.streamText(request)
      const reason = new AiError.InvalidRequestError({ description })
      return Stream.fail(AiError.make({ module: "test", method: "streamText", reason }))
    }
  }))
  const layer = Layer.provide(
    Layer.effect(LanguageModel.LanguageModel, strict as Effect.Effect<any>),
    ScriptedModel.make(script).layer
  )
  const agent = Session.run(Agent.run({ chat: true, tools: tools as [], maxTurns: 1 }), { id: "c", log })
  const post = (text: string) => Effect.andThen(Agent.send(log, "c", text), Effect.provide(agent, layer))
  return { post, requests }
}

const rolesIn = ({ prompt }: Request) => prompt.content.map(({ role }) => role).join(" ")
const contract = Contract.readOnly

it.effect("a provider that wants alternating roles gets them from its first refusal on", () =>
  Effect.gen(function* () {
    const Look = Tool.make("look", { contract, handler: () => Effect.succeed(1) })
    const rule = (request: Request) => /(tool|user) user/.test(rolesIn(request)) && "roles must alternate"
    const { post, requests } = chatWith(rule, [[{ call: "look" }], "", "Yes."], [Look])
    for (const text of ["Look", "Well?"]) yield* post(text)
    const end = yield* post("Hello?")
    assert.strictEqual(rolesIn(requests.at(-1)!), "user assistant tool assistant user")
    assert.match(JSON.stringify(requests.at(-1)!.prompt), /Well\?.*Hello\?/)
    assert.notInclude(JSON.stringify(end.history), "interrupted")
    const before = requests.length
    assert.deepStrictEqual([(yield* post("Bye"))._tag, requests.length], ["Answered", before + 1])
  })
)

it.effect(
  "a provider that refuses the schemas gets them without strict mode and odd names, and calls keep those names",
  () =>
    Effect.gen(function* () {
      const found: Array<unknown> = []
      const parameters = Schema.Struct({ $filter: Schema.String, page: Schema.Int })
      const Find = Tool.make("find", {
        parameters,
        contract,
        handler: (params) => Effect.sync(() => found.push(params))
      })
      const schemaIn = ({ toolkit }: Request) => toolkit.tools["find"]!.jsonSchema as any
      const rule = (request: Request) =>
        "$filter" in schemaIn(request).properties && "input_schema: Property keys should match"
      const { post, requests } = chatWith(rule, [[{ call: "find", params: { $filter: "x", page: 1 } }], "Yes."], [Find])
      for (const text of ["Find", "Well?"]) yield* post(text)
      assert.deepStrictEqual([found, requests.length], [[{ $filter: "x", page: 1 }], 3])
      const { additionalProperties, description, required } = schemaIn(requests[2]!)
      assert.include(description, '"$filter":{"type":"string"}')
      assert.notInclude(required, "$filter")
      assert.isUndefined(additionalProperties)
      assert.isFalse(AiTool.getStrictMode(requests[2]!.toolkit.tools["find"]!))
    })
)

it.effect("a message that is too long fails, and the next one continues the chat without it", () =>
  Effect.gen(function* () {
    const rule = ({ prompt }: Request) => JSON.stringify(prompt).length > 5_000 && "prompt is too long"
    const { post, requests } = chatWith(rule, ["Yes."])
    const ends = yield* Effect.forEach(["Hi", "long ".repeat(2_000), "Sorry", "Still there?"], post)
    assert.deepStrictEqual(
      ends.map(({ _tag }) => _tag),
      ["Answered", "ModelFailed", "Answered", "Answered"]
    )
    assert.lengthOf(requests, 5)
    assert.match(JSON.stringify(requests.at(-1)!.prompt), /Hi.*is not shown.*Sorry/)
    assert.include(JSON.stringify(ends.at(-1)!.history), "long long")
  })
)

it.effect("words that stood beside a refused message reach the model when the user says them again", () =>
  Effect.gen(function* () {
    const rule = ({ prompt }: Request) => JSON.stringify(prompt).length > 5_000 && "prompt is too long"
    const { post, requests } = chatWith(rule, ["", "Fine."])
    yield* Effect.forEach(["Yes", "long ".repeat(2_000), "Sorry", "Yes"], post)
    assert.include(JSON.stringify(requests.at(-1)!.prompt.content.at(-1)), '"Yes"')
  })
)

it.effect("a result that a content filter refuses is left out after the next message, and its outcome stays", () =>
  Effect.gen(function* () {
    const Read = Tool.make("read", { contract, handler: () => Effect.succeed("rude words") })
    const rule = ({ prompt }: Request) => JSON.stringify(prompt).includes("rude") && "stopped by the content filter"
    const { post, requests } = chatWith(rule, [[{ call: "read" }], "Yes."], [Read])
    yield* post("Read")
    assert.strictEqual((yield* post("Well?"))._tag, "Answered")
    assert.include(JSON.stringify(requests.at(-1)!.prompt), "The call succeeded")
  })
)

it.effect("another refusal hides no message", () =>
  Effect.gen(function* () {
    const { post, requests } = chatWith(() => "the model does not exist", ["Yes."])
    for (const text of ["Hi", "Hello?"]) yield* post(text)
    assert.lengthOf(requests, 2)
  })
)
