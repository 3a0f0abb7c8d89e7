import { assert, it } from "@effect/vitest"
import { BaseAgent, isParallelAgent, ParallelAgent as Stock } from "@google/adk"
import { ParallelAgent, scoped, ToolscopePlugin } from "@toolscope/adk"
import { setTimeout as sleep } from "node:timers/promises"
import { agentOf, make, modelOf, rejection, sessionOf } from "./support.ts"

/** A branch whose tool needs a moment to stop. */
const working = () => {
  const { promise: started, resolve } = Promise.withResolvers<void>()
  const state = { hasEnded: false }
  const work = make("work", async ({ abortSignal: signal }) => {
    resolve()
    await sleep(60_000, undefined, { signal }).finally(() => sleep(50).then(() => (state.hasEnded = true)))
  })
  return { branch: agentOf([work], { name: "worker" }), started, state }
}
const throwing = (after: Promise<unknown>) =>
  new (class extends BaseAgent {
    async *runAsyncImpl(): any {
      await after
      throw new Error("a branch fails")
    }
    async *runLiveImpl(): any {}
  })({ name: "broken" })
const both = (subAgents: Array<BaseAgent>, plugins = [new ToolscopePlugin()]) =>
  sessionOf(new ParallelAgent({ name: "both", subAgents }), plugins)

it("gives its branches the names and events that ADK's own does", async () => {
  const eventsOf = async (Agent: any) => {
    const subAgents = ["x", "y"].map((name) => agentOf([make("a", () => 1)], { name }))
    const session = await sessionOf(new Agent({ name: "both", subAgents }), [])
    await session.send()
    return (await session.stored()).events.map(({ author, branch }) => `${author} ${branch}`).sort()
  }
  assert.deepStrictEqual(await eventsOf(ParallelAgent), await eventsOf(Stock))
})

it.each([true, false])("stops and awaits the other branches when one throws (plugin: %s)", async (hasPlugin) => {
  const { branch, started, state } = working()
  const session = await both([branch, throwing(started)], hasPlugin ? undefined : [])
  assert.strictEqual((await rejection(session.send())).message, "a branch fails")
  assert.isTrue(state.hasEnded)
  if (hasPlugin) assert.match((await session.responses())["work"].error, /^Outcome unknown: the branch broken failed/)
})

it("does the same when the model of a branch fails", async () => {
  const { branch, started, state } = working()
  const model = Object.assign(modelOf([]), {
    async *generateContentAsync() {
      await started
      throw new Error("quota")
    }
  })
  await (await both([branch, agentOf([], { name: "broken", model })])).send()
  assert.isTrue(state.hasEnded)
})

it("keeps the responses of its branches after an abort, with `scoped`", async () => {
  const { branch, started, state } = working()
  const controller = new AbortController()
  const session = await both([branch])
  void started.then(() => controller.abort())
  await session.send(undefined, scoped(controller.signal))
  assert.deepStrictEqual([state.hasEnded, (await session.responses())["work"].outcome], [true, "Unknown"])
})

it("stops and awaits its branches when the reader leaves", async () => {
  const { branch, started, state } = working()
  const session = await both([branch, agentOf([make("waits", () => started)], { name: "quick" })])
  for await (const { content } of session.events()) if (content?.parts?.[0]?.text === "done") break
  assert.isTrue(state.hasEnded)
})

it("does not take an empty answer of Gemini for a failure", async () => {
  const model = Object.assign(modelOf([]), {
    async *generateContentAsync() {
      yield { errorCode: "STOP", finishReason: "STOP" }
    }
  })
  const work = make("work", ({ abortSignal: signal }) => sleep(50, "worked", { signal }))
  const session = await both([agentOf([], { name: "silent", model }), agentOf([work])])
  await session.send()
  assert.deepStrictEqual(await session.responses(), { work: { result: "worked" } })
})

it("is a parallel agent for ADK, which describes it in agent cards", () =>
  assert.isTrue(isParallelAgent(new ParallelAgent({ name: "both" }))))
