import { assert, expect, it, onTestFinished, vi } from "@effect/vitest"
import { Log } from "@toolscope/core"
import { SqliteLog, SqlLog } from "@toolscope/durable"
import { LogError, openLogFrom } from "@toolscope/promise"
import { Effect, Layer } from "effect"
import { createChats, createChatsFrom } from "../../src/chat.ts"
import { fileOfLog, scripted } from "./chats.ts"

const ada = { owner: "ada", id: "1" }

it("stores chats in the log of a layer, which close releases", async () => {
  const log = fileOfLog()
  let released = 0
  const counted = Layer.effectDiscard(Effect.addFinalizer(() => Effect.sync(() => released++)))
  const layer = Layer.merge(SqliteLog.layer(log), counted)
  const first = await createChatsFrom(layer, { model: scripted([["Hello."]]) })
  await first.send("7", "Hi", ada).finally(first.close)
  await (await openLogFrom(layer)).close()
  await using second = await createChats({ log, model: scripted([["Again?"]]) })
  assert.deepStrictEqual([(await second.send("7", "Hi", ada)).text, released], ["Hello.", 2])
})

it("says what is wrong with a layer", async () => {
  const model = scripted([])
  // @ts-expect-error it provides no log
  await expect(openLogFrom(Layer.empty)).rejects.toThrow("pass a layer that provides Log.Current")
  // @ts-expect-error it is no layer
  await expect(createChatsFrom("chats.db", { model })).rejects.toThrow("pass a layer that provides Log.Current")
  // @ts-expect-error it needs a client
  await expect(openLogFrom(Layer.effect(Log.Current, SqlLog.make()))).rejects.toThrow("SqlClient")
  await expect(openLogFrom(Layer.effect(Log.Current, Effect.fail("down")))).rejects.toThrow(LogError)
  // @ts-expect-error the layer decides that
  await expect(createChatsFrom(Log.layerMemory, { model, maxBytes: 1 })).rejects.toThrow("remove the option maxBytes")
})

it("in a Worker under development, a second service on one log leaves the first open", async () => {
  vi.stubEnv("NODE_ENV", "development")
  vi.stubGlobal("navigator", { userAgent: "Cloudflare-Workers" })
  onTestFinished(() => void vi.unstubAllEnvs().unstubAllGlobals())
  const options = { log: fileOfLog(), model: scripted([["Hello."]]) }
  await using first = await createChats(options)
  await (await createChats(options)).close()
  assert.strictEqual((await first.send("7", "Hi", ada)).text, "Hello.")
})
