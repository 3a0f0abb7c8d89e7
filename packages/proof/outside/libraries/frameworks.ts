/**
 * Fixed bugs of libraries for agents. Each test makes ordinary calls, and chooses no timing.
 */
import type { Caller, Subject } from "./subject.ts"

interface Request {
  readonly abortSignal: AbortSignal
  readonly signal: AbortSignal
}

const countTimers = (): number => process.getActiveResourcesInfo().filter((type) => type === "Timeout").length

export const frameworks: ReadonlyArray<Subject> = [
  {
    library: "ai",
    buggy: "7.0.60",
    fixed: "7.0.61",
    bug: "a stopped chat still sends its message",
    open: ({ AbstractChat }, io) => {
      let sentAfterStop = 0
      const say: Caller = (signal) => {
        const messages: Array<unknown> = []
        const chat = new AbstractChat({
          state: {
            messages,
            status: "ready",
            snapshot: structuredClone,
            pushMessage: (message: unknown) => messages.push(message),
            replaceMessage: (at: number, message: unknown) => messages.splice(at, 1, message)
          },
          transport: {
            sendMessages: async ({ abortSignal }: Request) => {
              await io(abortSignal)
              if (signal.aborted && !abortSignal.aborted) sentAfterStop++
              return new ReadableStream({ start: (stream) => stream.close() })
            }
          }
        })
        signal.addEventListener("abort", () => chat.stop())
        return chat.sendMessage({ text: "Hi" })
      }
      return { callers: { ada: say, bob: say }, holds: () => sentAfterStop === 0 }
    }
  },
  {
    library: "ai",
    buggy: "7.0.107",
    fixed: "7.0.108",
    bug: "a repaired call starts after an abort",
    entries: ["", "/test"],
    open: ({ generateText, jsonSchema, MockLanguageModelV4 }, io) => {
      const call = { type: "tool-call", toolCallId: "1", toolName: "book", input: "not JSON" }
      const response = {
        content: [call],
        finishReason: { unified: "tool-calls" },
        usage: { inputTokens: {}, outputTokens: {} },
        warnings: []
      }
      let begunAfterAbort = 0
      const ask: Caller = (signal) => {
        const execute = () => {
          if (signal.aborted) begunAfterAbort++
          return io(signal)
        }
        return generateText({
          abortSignal: signal,
          model: new MockLanguageModelV4({ doGenerate: () => io(signal).then(() => response) }),
          prompt: "Book",
          tools: { book: { inputSchema: jsonSchema({ type: "object" }), execute } },
          experimental_repairToolCall: () => io().then(() => ({ ...call, input: "{}" }))
        })
      }
      return { callers: { ada: ask, bob: ask }, holds: () => begunAfterAbort === 0 }
    }
  },
  {
    library: "@langchain/core",
    buggy: "1.3.5",
    fixed: "1.4.0",
    bug: "an aborted `streamEvents` hangs or rejects unhandled",
    entries: ["/runnables"],
    open: ({ RunnableLambda }, io) => {
      const link = RunnableLambda.from((text: string, { signal }: Request) => io(signal).then(() => text))
      const forward: Caller = async (signal) => {
        for await (const _ of link.pipe(link).streamEvents("Hi", { signal, version: "v2" })) await io()
      }
      return { callers: { ada: forward, bob: forward } }
    }
  },
  {
    library: "@modelcontextprotocol/sdk",
    buggy: "1.27.1",
    fixed: "1.28.0",
    bug: "a request's timer survives `close`",
    entries: ["/client/index.js", "/inMemory.js", "/server/mcp.js"],
    open: async ({ Client, InMemoryTransport, McpServer }, io) => {
      const timers = countTimers()
      const about = { name: "test", version: "1" }
      const client = new Client(about)
      const server = new McpServer(about)
      server.registerTool("search", {}, ({ signal }: Request) => io(signal).then(() => ({ content: [] })))
      const ends = InMemoryTransport.createLinkedPair()
      await server.connect(ends[0])
      await client.connect(ends[1])
      // a call may rightly fail, because its client closes
      const search: Caller = (signal) =>
        Promise.allSettled([client.callTool({ name: "search" }, undefined, { signal })])
      const shutdown: Caller = () =>
        io()
          .then(() => io())
          .then(() => client.close())
      return { callers: { ada: search, bob: search, shutdown }, holds: () => countTimers() <= timers }
    }
  },
  {
    library: "@openai/agents-core",
    buggy: "0.1.3",
    fixed: "0.1.4",
    bug: "an aborted stream rejects unhandled",
    open: ({ Agent, Runner, setTracingDisabled }, io) => {
      setTracingDisabled(true)
      const message = {
        type: "message",
        role: "assistant",
        status: "completed",
        content: [{ type: "output_text", text: "Hi" }]
      }
      const usage = { inputTokens: 0, outputTokens: 0, totalTokens: 0 }
      const events = [
        { type: "output_text_delta", delta: "Hi" },
        { type: "response_done", response: { id: "1", output: [message], usage } }
      ]
      const model = {
        async *getStreamedResponse({ signal }: Request) {
          for (const event of events) yield await io(signal).then(() => event)
        }
      }
      const runner = new Runner({ modelProvider: { getModel: () => model } })
      const listen: Caller = async (signal) => {
        const heard = []
        for await (const event of await runner.run(new Agent({ model, name: "clerk" }), "Hi", { signal, stream: true }))
          heard.push(event)
        return heard
      }
      return { callers: { ada: listen, bob: listen } }
    }
  }
]
