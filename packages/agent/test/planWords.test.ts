/**
 * The words that a model reads about its plans and their tools.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import { LanguageModel } from "effect/ai"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { planOf, World } from "./async/world.ts"

describe("the note of a plan that has succeeded", () => {
  const noteAfter = async (extra: string, change = (tick: string) => tick) => {
    const [w, log, copy] = [new World(), Log.memory(), Log.memory()]
    const tools = [w.read("price", 1), w.tool("ping", Contract.request(), Effect.never), w.broken("broken", 0)]
    const plan = planOf({
      all: [
        { id: "a", call: "price" },
        { id: "b", advisory: { call: extra } }
      ]
    })
    const job = Session.resumable(w.agent(tools, [[plan]], { asyncAfter: undefined }), "job")
    await Effect.runPromise(Effect.provideService(job, Log.Current, log))
    const [from, to] = await Effect.runPromise(Effect.all([log.open("job"), copy.open("job")]))
    for (const tick of from.ticks) to.append(JSON.parse(change(JSON.stringify(tick))))
    const { history } = await Effect.runPromise(Effect.provideService(job, Log.Current, copy))
    return history.content.find(({ role }: any) => role === "tool").content[0].result.note
  }

  it("does not count an advisory write that the plan has stopped", async () =>
    assert.isUndefined(await noteAfter("ping")))
  it("counts an advisory call that has failed", async () =>
    assert.strictEqual(await noteAfter("broken"), "1 of 2 calls failed"))
  it("keeps its words in an answer of an earlier release", async () =>
    assert.strictEqual(await noteAfter("ping", (tick) => tick.replace(/,"planWords":\d+/, "")), "1 of 2 calls failed"))
})

describe("a model's quorum with atLeast", () => {
  const resultAfter = async (change: (tick: string) => string, ticksToKeep: number) => {
    const [w, log, copy] = [new World(), Log.memory(), Log.memory()]
    const of = ["broken", "price"].map((call) => ({ id: call, call }))
    const tools = [w.read("price", 1), w.broken("broken", 0)]
    const agent = w.agent(tools, [[planOf({ quorum: 2, atLeast: 1, of })]], { asyncAfter: undefined })
    const job = Session.resumable(agent, "job")
    await Effect.runPromise(Effect.provideService(job, Log.Current, log))
    const [from, to] = await Effect.runPromise(Effect.all([log.open("job"), copy.open("job")]))
    const answerIndex = from.ticks.findIndex((tick) => JSON.stringify(tick).includes('"planWords"'))
    for (const tick of from.ticks.slice(0, answerIndex + ticksToKeep))
      to.append(JSON.parse(change(JSON.stringify(tick))))
    const { history } = await Effect.runPromise(Effect.provideService(job, Log.Current, copy))
    return JSON.stringify(history.content.find(({ role }: any) => role === "tool").content[0].result)
  }

  it("succeeds with what has come, also in a replay", async () =>
    assert.include(await resultAfter((tick) => tick, Infinity), '"plan":"succeeded"'))
  it("stays refused in an answer of release 0.14", async () =>
    assert.include(await resultAfter((tick) => tick.replace('"planWords":3', '"planWords":2'), 1), "invalid plan"))
})

it("declares a setter as safe to repeat, and a mail as final", async () => {
  const tools = [
    Tool.make("set", { description: "Sets a flag", contract: Contract.idempotent, handler: () => Effect.void }),
    Tool.make("mail", { description: "Sends a mail", contract: Contract.request(), handler: () => Effect.void })
  ]
  const declared: Array<unknown> = []
  const model = LanguageModel.make({
    generateText: () => Effect.succeed([]),
    streamText: (request) => (declared.push(...request.tools.map(({ description }) => description)), Stream.empty)
  })
  const agent = Effect.provideServiceEffect(Agent.run({ prompt: "Go", tools }), LanguageModel.LanguageModel, model)
  await Effect.runPromise(agent)
  assert.includeMembers(declared, [
    "Sets a flag. Safe to repeat; a plan cannot undo it.",
    "Sends a mail. Cannot be undone."
  ])
})
