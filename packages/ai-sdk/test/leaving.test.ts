/**
 * An aborted generation loses its results, so it keeps no `atomic`, even if that had succeeded while a loser was still draining.
 */
import { toolscope } from "@toolscope/ai-sdk"
import { atomic, firstSuccess } from "@toolscope/promise"
import { tool } from "ai"
import { setTimeout as sleep } from "node:timers/promises"
import { assert, describe, it } from "vitest"
import * as z from "zod"
import { both, modelOf, said } from "./support.ts"

const inputSchema = z.object({})

const hotel = async (stopsThroughToolscope: boolean) => {
  const state = { rooms: 0 }
  const leaving = new AbortController()
  const search = async (signal: AbortSignal) => {
    await new Promise((resolve) => signal.addEventListener("abort", resolve))
    await sleep(1)
    leaving.abort()
    await sleep(10)
    throw signal.reason
  }
  const tools = {
    book: tool({ inputSchema, execute: async () => ++state.rooms }),
    search: tool({ inputSchema, execute: (_, { abortSignal }): Promise<string> => search(abortSignal!) })
  }
  const ts = await toolscope(tools, {
    contracts: { book: { effect: "additive", compensate: () => state.rooms-- }, search: "readOnly" },
    plan: ([book, search]) => firstSuccess([atomic(book!.plan as never), search!.plan]),
    ...(stopsThroughToolscope ? { signal: leaving.signal } : {})
  })
  return { state, ts, left: leaving.signal, model: modelOf([said("book"), said("search")]).model }
}

for (const [name, generate] of both)
  describe(name, () => {
    it("undoes the booking if its `abortSignal` is aborted", async () => {
      const { left, model, state, ts } = await hotel(false)
      const { error } = await generate({ model, tools: ts.tools, abortSignal: left })
      await ts.drained()
      assert.isDefined(error)
      assert.strictEqual(state.rooms, 0)
    })

    it("keeps the booking after the option `signal`, because the results arrive", async () => {
      const { model, state, ts } = await hotel(true)
      const { results } = await generate({ model, tools: ts.tools, abortSignal: ts.signal, stopWhen: ts.stopped })
      assert.deepStrictEqual([results["book"], state.rooms], [[1], 1])
    })
  })
