/**
 * A second route of the Next.js app, with the parts that a bundler could break: code mode, an MCP server, and a tool of
 * `@toolscope/promise`.
 */
import { createChats } from "@toolscope/ai-sdk/chat"
import { codeTool } from "@toolscope/code/promise"
import { contract, tool } from "@toolscope/promise"
import { simulateReadableStream } from "ai"
import { MockLanguageModelV4 } from "ai/test"
import * as z from "zod"

const double = tool({
  name: "double",
  parameters: z.object({ n: z.number() }),
  contract: contract.readOnly,
  approval: "always",
  execute: ({ n }) => n * 2
})

const code = `const files = JSON.stringify(await tools.files__list_directory({ path: "." }))
return "The program returned " + (await tools.double({ n: 21 })) + " and listed " + files.match(/ledger.txt/)`

const model = new MockLanguageModelV4({
  doStream: ({ prompt }) => {
    const isFirst = prompt.at(-1)!.role === "user"
    const call = { type: "tool-call", toolCallId: "c", toolName: "run_code", input: JSON.stringify({ code }) }
    const chunks = [
      ...(isFirst
        ? [call]
        : ["start", "delta", "end"].map((step) => ({ type: `text-${step}`, id: "t", delta: "Done." }))),
      {
        type: "finish",
        finishReason: { unified: isFirst ? "tool-calls" : "stop" },
        usage: { inputTokens: {}, outputTokens: {} }
      }
    ]
    return Promise.resolve({ stream: simulateReadableStream({ chunks }) as never })
  }
})

const files = { command: process.execPath, args: [process.env["FILES_SERVER"] ?? "", "."], toolscope: { trust: true } }

const chats = await createChats({
  model,
  tools: { double },
  code: codeTool,
  mcp: { mcpServers: { files } },
  log: "code.db",
  path: "/api/code",
  user: () => ({ id: "ada" })
})

export const POST = chats.fetch
