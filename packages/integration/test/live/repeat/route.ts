/**
 * One instance of a `streamText` route: `route.ts LOG MAIL_URL`. Its model answers each message of the user with a mail.
 */
import { NodeHttpServer, NodeRuntime } from "@effect/platform-node"
import { toolscope } from "@toolscope/ai-sdk"
import { openLog } from "@toolscope/promise"
import {
  convertToModelMessages,
  createUIMessageStreamResponse,
  isStepCount,
  streamText,
  tool,
  toUIMessageStream,
  type UIMessage
} from "ai"
import { convertArrayToReadableStream, MockLanguageModelV4 } from "ai/test"
import { HttpEffect, HttpRouter } from "effect/http"
import * as Layer from "effect/Layer"
import { createServer } from "node:http"
import * as z from "zod"

const [file, mailUrl] = process.argv.slice(2)
const log = await openLog(file)

const mail = tool({
  inputSchema: z.object({ to: z.string() }),
  execute: async ({ to }) => (await fetch(mailUrl!, { method: "POST", body: to })).text()
})

const usage = { inputTokens: { total: 1 }, outputTokens: { total: 1 } }
const model = new MockLanguageModelV4({
  doStream: async ({ prompt }) => {
    const call = { type: "tool-call", toolCallId: crypto.randomUUID(), toolName: "mail", input: '{"to":"bob"}' }
    const calls = prompt.at(-1)!.role === "user" ? [call] : []
    const finishReason = { unified: calls.length > 0 ? "tool-calls" : "stop" }
    return { stream: convertArrayToReadableStream<any>([...calls, { type: "finish", finishReason, usage }]) }
  }
})

const answer = async (request: Request) => {
  const { id, messages } = (await request.json()) as { id: string; messages: Array<UIMessage> }
  const { toolApproval, tools } = await toolscope(
    { mail },
    {
      contracts: { mail: "request" },
      toolApproval: { mail: "not-applicable" },
      conversation: id,
      log,
      holdRepeats: "ask"
    }
  )
  const options = { model, tools, toolApproval, stopWhen: isStepCount(3) }
  const { stream } = streamText({ ...options, messages: await convertToModelMessages(messages) })
  return createUIMessageStreamResponse({ stream: toUIMessageStream({ stream, tools }) })
}

HttpRouter.serve(HttpRouter.add("POST", "/api/chat", HttpEffect.fromWebHandler(answer)), { disableLogger: true }).pipe(
  Layer.provide(NodeHttpServer.layer(createServer, { host: "127.0.0.1", port: 0 })),
  Layer.launch,
  NodeRuntime.runMain
)
