/**
 * A tool that wraps `Shell` shows the model a failed command's output, once.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { toolscope } from "@toolscope/ai-sdk"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import { Shell } from "@toolscope/node"
import { call, composite, contract, runCall, tool, unwrap } from "@toolscope/promise"
import { Effect, Logger, Schema } from "effect"
import * as z from "zod"
import { Words } from "../../../core/src/internal/data/wording/storedWords.ts"

const shell = Shell.tool("shell")
const failing = { command: "echo $((40 + 2)) failed; exit 1" }
const hanging = { command: "echo $((40 + 2)) failed; sleep 60" }

const withPromises = { name: "wrapper", tools: [shell], parameters: z.object({}) } as const
const withEffect = { parameters: Schema.Struct({}), success: Schema.Unknown }

const inner = composite({
  ...withPromises,
  name: "inner",
  execute: async (_, { fanout }) => unwrap(await fanout(call(shell, failing)))
})

const makeRunner = (name: string) =>
  tool({
    name,
    parameters: z.object({}),
    contract: contract.command(),
    execute: (_, context) => Shell.runPromise(failing.command, context)
  })
const runner = makeRunner("runner")

const effectRunner = Tool.make("runner", {
  ...withEffect,
  contract: Contract.command(),
  failure: Shell.CommandFailed,
  handler: () => Shell.run(failing.command)
})

const wrappers: Record<string, unknown> = {
  "a composite tool": composite({
    ...withPromises,
    execute: async (_, { fanout }) => unwrap(await fanout(call(shell, failing)))
  }),
  "a composite tool around another": composite({
    ...withPromises,
    tools: [inner],
    execute: async (_, { fanout }) => unwrap(await fanout(call(inner, {})))
  }),
  "a composite tool whose command times out": composite({
    ...withPromises,
    execute: async (_, { fanout }) => unwrap(await fanout(call(shell, hanging, { totalTimeout: 2_000 })))
  }),
  "a promise tool": tool({
    name: "wrapper",
    parameters: z.object({}),
    contract: contract.command(),
    execute: () => runCall(shell, failing)
  }),
  "a composite tool that passes the error on": Tool.composite("wrapper", {
    ...withEffect,
    tools: [shell],
    failure: Shell.CommandFailed,
    handler: () => Fanout.call(shell, failing)
  }),
  "a composite tool that runs a plan": Tool.composite("wrapper", {
    ...withEffect,
    tools: [shell],
    handler: () => Fanout.run(Plan.call(shell, failing))
  }),
  "a tool that dies with the error of a plan": Tool.make("wrapper", {
    ...withEffect,
    contract: Contract.command(),
    handler: () => Effect.orDie(Fanout.run(Plan.call(shell, failing)))
  }),
  "a composite tool around Shell.run": composite({
    ...withPromises,
    tools: [runner],
    execute: async (_, { fanout }) => unwrap(await fanout(call(runner, {})))
  }),
  "a composite tool that passes the error of Shell.run on": Tool.composite("wrapper", {
    ...withEffect,
    tools: [effectRunner],
    failure: Shell.CommandFailed,
    handler: () => Fanout.call(effectRunner, {})
  }),
  "a tool with Shell.runPromise": makeRunner("wrapper"),
  "a tool that dies with the error": Tool.make("wrapper", {
    ...withEffect,
    contract: Contract.command(),
    handler: () => Effect.orDie(Fanout.call(shell, failing))
  })
}

const readers = {
  agent: async (wrapper: unknown): Promise<string> => {
    const { history } = await Agent.run({ tools: [wrapper as typeof shell], prompt: "Go" }).pipe(
      Effect.provide([ScriptedModel.layer([[{ call: "wrapper", params: {} }], "Done."]), Logger.layer([])]),
      Effect.runPromise
    )
    return JSON.stringify(history.content.filter(({ role }) => role === "tool"))
  },
  adapter: async (wrapper: unknown): Promise<string> => {
    await using ts = await toolscope({ wrapper: wrapper as typeof inner }, { conversation: crypto.randomUUID() })
    const result = ts.tools.wrapper.execute({}, { toolCallId: "call_1", messages: [], context: {} })
    return await Promise.resolve(result).then(JSON.stringify, String)
  }
}

describe.runIf(process.platform === "linux").each(Object.entries(readers))("in the %s", (_, read) => {
  it.each(Object.entries(wrappers))("%s shows the output once", async (_, wrapper) => {
    assert.lengthOf((await read(wrapper)).match(/42 failed/g) ?? [], 1)
  })

  it("a tool that fails with an error of its own keeps the output to itself", async () => {
    const wrapper = composite({
      ...withPromises,
      execute: async (_, { fanout }) => {
        await fanout(call(shell, failing))
        throw new Error("the login has failed")
      }
    })
    const text = await read(wrapper)
    assert.include(text, "the login has failed")
    assert.notInclude(text, "42 failed")
  })
})

it.runIf(process.platform === "linux")(
  "a job of 0.11 that has quoted a result without the output replays",
  async () => {
    const saved: Array<string> = []
    const save = Tool.make("save", {
      parameters: Schema.Struct({ text: Schema.String }),
      contract: Contract.irreversible,
      handler: ({ text }) => Effect.sync(() => void saved.push(text))
    })
    const job = Agent.run({ tools: [inner], prompt: "Go" }).pipe(
      Effect.map(({ history }) => JSON.stringify(history.content.filter(({ role }) => role === "tool"))),
      Effect.tap((text) => Fanout.call(save, { text })),
      Session.run({ id: "job", log: Log.memory() }),
      Effect.provide(ScriptedModel.layer([[{ call: "inner", params: {} }], "Done."]))
    )
    const wordsOf011: Words = (current, _, inRelease011 = current) => inRelease011
    const quoted = await Effect.runPromise(Effect.provideService(job, Words, wordsOf011))
    assert.notInclude(quoted, "42 failed")
    assert.strictEqual(await Effect.runPromise(job), quoted)
    assert.deepStrictEqual(saved, [quoted])
  }
)
