/** The route and the method that stop one call of a chat. */
import { isToolUIPart, tool } from "ai"
import { setTimeout } from "node:timers/promises"
import { expect, it } from "vitest"
import * as z from "zod"
import { fileOfLog, open, until } from "./chats.ts"

it("only the owner stops a call, through any instance, and a stubborn model cannot repeat it", async () => {
  let runs = 0
  const put = tool({
    inputSchema: z.object({}),
    execute: (_, { abortSignal: signal }) => (runs++, setTimeout(60_000, "", { signal }))
  })
  const options = { tools: { put }, contracts: { put: "idempotent" }, log: fileOfLog() } as const
  const script = [[{ call: "put", input: {} }], [{ call: "put", input: {} }], ["As you wish."]]
  const [app, other] = [await open(script, options), await open(script, options)]
  const chat = app.useChat()
  const answered = chat.sendMessage({ text: "Put" })
  await until(() => runs > 0 && JSON.stringify(chat.messages).includes("input-available"))
  const call = chat.messages.at(-1)!.parts.find(isToolUIPart)!.toolCallId
  expect((await other.post("/7/stop-call", { call }, "bob")).status).toBe(404)
  await expect(other.chats.stopCall("7", call, { owner: "bob" })).rejects.toThrow()
  expect((await other.post("/7/stop-call", {})).status).toBe(400)
  expect(await other.chats.stopCall("7", "unknown")).toBe(false)
  expect(await (await other.post("/7/stop-call", { call })).json()).toEqual({ stopped: true })
  await answered
  expect(JSON.stringify(chat.messages)).toContain("As you wish.")
  expect([runs, await app.chats.stopCall("7", call)]).toEqual([1, false])
})
