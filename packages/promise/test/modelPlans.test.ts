import { assert, it } from "@effect/vitest"
import * as z from "zod"
import { call, openSession, tool } from "../src/index.ts"

it.each([
  ["is refused with an identity", { identity: ["order"] }, 502, "model", "1 requests, 1 keys"],
  ["runs under the earlier key", { repeat: "keyed" }, 502, "model", "2 requests, 1 keys"],
  ["runs after a declined card", { identity: ["order"] }, 402, "model", "2 requests, 2 keys"],
  ["is refused without an identity", {}, 502, "model", "1 requests, 1 keys"],
  ["runs if its contract opts out", { identity: ["order"], holdRepeats: false }, 502, "model", "2 requests, 2 keys"],
  ["runs as the application's own plan", { identity: ["order"] }, 502, "application", "2 requests, 2 keys"]
] as const)("the repeat of a model's failed plan %s", async (_, more, status, author, expected) => {
  const keys: Array<string> = []
  const pay = tool({
    name: "pay",
    parameters: z.object({ order: z.string() }),
    contract: { effect: "destructive", ...more },
    execute: (_, { requestId }) => (keys.push(requestId), Promise.reject(Object.assign(new Error("no"), { status })))
  })
  await using session = await openSession({ tools: [pay] })
  await session.fanout(call(pay, { order: "1" }), { author: "model" })
  await session.fanout(call(pay, { order: "1" }), { author })
  assert.strictEqual(`${keys.length} requests, ${new Set(keys).size} keys`, expected)
})
