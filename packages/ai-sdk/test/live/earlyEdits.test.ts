/**
 * An edit of a message for which its request has seen no event yet.
 */
import { assert, it } from "@effect/vitest"
import { tool } from "ai"
import * as z from "zod"
import { fileOfLog, gate, linesOf, open, until } from "./chats.ts"

const messageOf = (text: string, fileText = "a") => ({
  id: "m2",
  role: "user",
  parts: [
    { type: "file", filename: "list.txt", mediaType: "text/plain", url: `data:text/plain;base64,${btoa(fileText)}` },
    { type: "text", text }
  ]
})

/** The message "Mail it" is queued behind a slow tool. `readQueue` ends the tool, and waits for the answer. */
const queueMessage = async () => {
  const [log, done] = [fileOfLog(), gate()]
  const tools = { report: tool({ inputSchema: z.object({}), execute: () => done.then(() => "ready") }) }
  const worker = await open([[{ call: "report" }], ["Mailed."]], { log, tools })
  await worker.post("", { id: "7", message: { id: "m1", role: "user", parts: [{ type: "text", text: "Report" }] } })
  await until(async () => (await worker.history()).length === 2)
  await worker.post("", { id: "7", message: messageOf("Mail it") })
  const readQueue = async () => {
    done.open()
    await until(async () => linesOf(await worker.history()).includes("assistant: Mailed."))
  }
  return { log, readQueue, tools, worker }
}

const requests = [
  ["an edit", { messageId: "m2", message: messageOf("Print it") }, 409],
  ["an edit of the file", { messageId: "m2", message: messageOf("Mail it", "b") }, 409],
  ["a regeneration with another text", { trigger: "regenerate-message", message: messageOf("Print it") }, 409],
  ["another text under the same id", { message: messageOf("Print it") }, 409],
  ["the same message again", { message: messageOf("Mail it") }, 200]
] as const

it.each(requests)("%s, while another instance reads the message", async (_, request, status) => {
  const { log, readQueue, tools, worker } = await queueMessage()
  // The route calls `body` after it has read the events, and before it reads the queue.
  const other = await open([], { log, tools, body: readQueue })
  const response = await other.post("", { id: "7", ...request })
  assert.strictEqual(response.status, status)
  assert.include(await response.text(), status === 409 ? "edit it later" : "Mailed.")
  assert.deepStrictEqual(linesOf(await worker.history()).slice(-2), ["user: Mail it", "assistant: Mailed."])
})

it.each(requests)("%s, while the message is queued", async (_, request, status) => {
  const { readQueue, worker } = await queueMessage()
  const response = await worker.post("", { id: "7", ...request })
  await readQueue()
  assert.strictEqual(response.status, status)
})

it("a refused edit succeeds when it is sent again", async () => {
  const { log, readQueue, tools } = await queueMessage()
  const other = await open([], { log, tools, body: readQueue })
  const edit = () => other.post("", { id: "7", messageId: "m2", message: messageOf("Print it") })
  assert.strictEqual((await edit()).status, 409)
  await (await edit()).text()
  assert.deepStrictEqual(linesOf(await other.history()).slice(-2), ["user: Print it", "assistant: Done."])
})
