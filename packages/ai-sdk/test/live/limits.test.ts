import { assert, it } from "@effect/vitest"
import { RateLimit } from "@toolscope/node"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as RateLimiter from "effect/persistence/RateLimiter"
import type { ChatsOptions } from "../../src/chat.ts"
import { open, payInto } from "./chats.ts"

it("a chat whose budget is spent says so in words", async () => {
  const chat = (await open([], { session: { budget: { calls: 1 } } })).useChat()
  await chat.sendMessage({ text: "Hi" })
  assert.strictEqual(chat.status, "ready")
  await chat.sendMessage({ text: "And now?" })
  assert.strictEqual(chat.error?.message, "This chat has used up its budget, so it cannot answer.")
})

it("a tool of the AI SDK takes a rate limit", async () => {
  const paid: Array<number> = []
  const app = await open([[1, 2, 3].map((euros) => ({ call: "pay", input: { euros } }))], {
    tools: { pay: payInto(paid, false) },
    settings: { pay: { limit: RateLimit.tool({ limit: 2, window: "1 hour", maxWait: "1 minute" }) } }
  })
  await app.useChat().sendMessage({ text: "Pay" })
  assert.lengthOf(paid, 2)
})

it("shares a limit between the instances that have one limitStore", async () => {
  await using stores = ManagedRuntime.make(RateLimiter.layerStoreMemory)
  const limitStore = Layer.succeedContext(await stores.context())
  const ask = async (options: Partial<ChatsOptions>) => {
    const limit = RateLimit.tool({ key: "one store", limit: 1, window: "1 hour", onExceeded: "fail" })
    const { chats, model } = await open([], { ...options, modelSettings: { limit, retries: 0 } })
    await chats.send("7", "Hi", { owner: "ada", id: "m1" }).catch(() => {})
    return model.doStreamCalls.length
  }
  assert.deepStrictEqual([await ask({ limitStore }), await ask({ limitStore }), await ask({})], [1, 0, 1])
})
