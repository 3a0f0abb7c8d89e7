/**
 * A model may not write a mask that it was shown, and may write any other text.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, AiTools, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Tool } from "@toolscope/core"
import { registerMask } from "@toolscope/core/internal/shared/clients"
import { Effect, Redacted, Schema } from "effect"
import { Chat } from "effect/ai"

const mask = "[redacted env.SHOP_KEY]"
registerMask(mask)

const makeTools = (more: { readonly approval?: "always" } = {}) => {
  const saved: Array<string> = []
  const Read = Tool.make("read", { contract: Contract.readOnly, handler: () => Effect.succeed(`KEY=${mask}`) })
  const Account = Tool.make("account", {
    contract: Contract.readOnly,
    success: Schema.Struct({ key: Schema.Redacted(Schema.String) }),
    handler: () => Effect.succeed({ key: Redacted.make("real") })
  })
  const Export = Tool.make("export", {
    contract: Contract.readOnly,
    handler: () => Effect.succeed(JSON.stringify({ key: Redacted.make("real") }))
  })
  const Save = Tool.make("save", {
    parameters: Schema.Struct({ text: Schema.String }),
    contract: Contract.idempotent,
    handler: ({ text }) => Effect.sync(() => saved.push(text)),
    ...more
  })
  return { saved, Save, tools: [Read, Account, Export, Save] }
}

type Loop = (tools: ReadonlyArray<Tool.Any>) => Effect.Effect<unknown, unknown, any>

const loops: Record<string, Loop> = {
  "an agent": (tools) => Agent.run({ prompt: "Go", tools }),
  "a loop on effect/ai": (tools) => {
    const { layer, toolkit } = AiTools.toToolkit(tools)
    const ask = (chat: Chat.Chat) => Effect.replicateEffect(chat.generateText({ prompt: [], toolkit }), 3)
    return Effect.flatMap(Chat.fromPrompt("Go"), ask).pipe(AiTools.runCalls(), Effect.provide(layer))
  }
}

const play = (loop: Effect.Effect<unknown, unknown, any>, read: string, text: string) => {
  const model = ScriptedModel.layer([[{ call: read }], [{ call: "save", params: { text } }], "Done."])
  return Effect.runPromise(Effect.provide(loop, model) as Effect.Effect<unknown, unknown>)
}

describe.each(Object.entries(loops))("%s", (_, loop) => {
  it.each([
    ["read", `KEY=${mask} PORT=81`, false],
    ["account", `The manual shows ${mask}`, true],
    ["account", "<redacted>", false],
    ["account", "KEY=<redacted>\nPORT=81", false],
    ["account", '{ "key": "<redacted>", "port": 81 }', false],
    ["export", "<redacted>", false],
    ["read", "KEY=<redacted>", true],
    ["account", "The log says <redacted> there", true],
    ["read", "<redacted>", true]
  ])("after %s, saves %j: %s", async (read, text, isSaved) => {
    const { saved, tools } = makeTools()
    await play(loop(tools), read, text)
    assert.deepStrictEqual(saved, isSaved ? [text] : [])
  })
})

it("nobody is asked to approve a write with a mask", async () => {
  const end = await play(loops["an agent"]!(makeTools({ approval: "always" }).tools), "read", mask)
  assert.include(JSON.stringify(Object(end).history), "only stands for a secret")
})

it("the application's own code may report a text with a mask", async () => {
  const { Save, saved } = makeTools()
  await Effect.runPromise(Fanout.call(Save, { text: `The server has refused ${mask}` }))
  assert.lengthOf(saved, 1)
})

it("a mask counts as shown if a shortened history has it only in an earlier answer", async () => {
  const { saved, tools } = makeTools()
  const prompt = [
    { role: "user", content: "What is set?" },
    { role: "assistant", content: `Only KEY=${mask}` },
    { role: "user", content: "Add a port" }
  ] as const
  await play(Agent.run({ prompt, tools }), "account", `KEY=${mask} PORT=81`)
  assert.deepStrictEqual(saved, [])
})
