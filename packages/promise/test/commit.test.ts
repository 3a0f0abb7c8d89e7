/**
 * The gate of promise tools.
 */
import { assert, describe, it } from "@effect/vitest"
import { answer, call, openLog, run } from "@toolscope/promise"
import { setTimeout as sleep } from "node:timers/promises"
import { agent, marked, noUnhandled, room } from "./asking.ts"

noUnhandled()

describe("a commit", () => {
  it("that times out makes its call Unknown, because it may have acted", async () => {
    const pay = agent(({ commit }) => commit(() => sleep(20), { timeout: 0 }), marked)
    assert.strictEqual((await run(call(pay), { tools: [pay] })).calls[0]!.outcome, "Unknown")
  })

  it.each([
    [{ timeout: "20ms" }, "timeout must be a duration"],
    [{ undo: () => {} }, 'unknown option "undo"'],
    [{ probe: true }, "probe must be a function"]
  ])("with the options %j does not start", async (options, message) => {
    const pay = agent(({ commit }) => commit(() => "paid", options as never), marked)
    const { effects, error } = (await run(call(pay), { tools: [pay] })).calls[0]!
    assert.include(error?.message, `commit(): ${message}`)
    assert.deepStrictEqual(effects, [])
  })

  it("keeps its value on replay, although that holds a negative zero and its timeout has become negative", async () => {
    const timeouts = [60_000, -1]
    const pay = agent(async ({ ask, commit }) => {
      const { id } = await commit(() => ({ id: "order-7", tip: Math.round(-0.2) }), { timeout: timeouts.shift()! })
      await ask(room)
      return id
    }, marked)
    await using log = await openLog()
    const options = { tools: [pay], session: { id: "s", log } }
    await answer(log, "s", (await run(call(pay), options)).questions[0]!.id, 7)
    assert.strictEqual((await run(call(pay), options)).value, "order-7")
  })
})
