/**
 * The real `@ai-sdk/anthropic` in front of a scripted server, which refuses a request that breaks the rules of async tools.
 */
import { createAnthropic } from "@ai-sdk/anthropic"
import { tool } from "ai"
import * as z from "zod"

/** A text, calls as `[tool, input]`, or the status of an error. */
export type Reply = string | ReadonlyArray<readonly [string, object?]> | number
export type Script = ReadonlyArray<Reply | (() => Reply | Promise<Reply>)>

const findFault = ({ messages, tools = [] }: any): string | undefined => {
  const calls = new Map<string, { name: string; state: string }>()
  for (const { content, role } of messages) {
    if (/text.*tool_result/.test(content.map(({ type }: any) => type).join())) return "results must come first"
    for (const { id, name, status, tool_use_id: of, type } of content) {
      if (type === "tool_use") calls.set(id, { name, state: "asked" })
      if (type !== "tool_result") continue
      const call = calls.get(of)
      if (call === undefined || call.state === "ended") return `${of} takes no further result`
      const declares = (name: string) => tools.some((one: any) => one.name === name)
      if (status === "running" && !(declares("wait") && declares(call.name))) return `${of} needs its tools`
      call.state = status === "running" ? status : "ended"
    }
    if (role === "user" && [...calls.values()].some(({ state }) => state === "asked")) return "a call has no result"
  }
  return undefined
}

const eventsOf = (reply: Exclude<Reply, number>, newId: () => string) => {
  const blocks =
    typeof reply === "string"
      ? [
          [
            { type: "text", text: "" },
            { type: "text_delta", text: reply }
          ]
        ]
      : reply.map(([name, input = {}]) => [
          { type: "tool_use", id: newId(), name, input: {} },
          { type: "input_json_delta", partial_json: JSON.stringify(input) }
        ])
  const usage = { input_tokens: 10, output_tokens: 5 }
  return [
    { type: "message_start", message: { id: "m", role: "assistant", content: [], usage } },
    ...blocks.flatMap(([block, delta], index) => [
      { type: "content_block_start", index, content_block: block },
      { type: "content_block_delta", index, delta },
      { type: "content_block_stop", index }
    ]),
    { type: "message_delta", delta: { stop_reason: typeof reply === "string" ? "end_turn" : "tool_use" }, usage },
    { type: "message_stop" }
  ]
}

/** Gives these replies in order, and then says "Done.". */
export const claude = ([...script]: Script) => {
  const bodies: Array<any> = []
  const faults: Array<string> = []
  let count = 0
  const fetch = async (_: unknown, init?: RequestInit) => {
    init?.signal?.throwIfAborted()
    bodies.push(JSON.parse(init!.body as string))
    const fault = findFault(bodies.at(-1))
    if (fault !== undefined) faults.push(fault)
    const next = fault === undefined ? (script.shift() ?? "Done.") : 400
    const reply = typeof next === "function" ? await next() : next
    if (typeof reply === "number")
      return Response.json({ type: "error", error: { type: "api_error", message: fault ?? "down" } }, { status: reply })
    const events = eventsOf(reply, () => `toolu_${String(++count).padStart(20, "0")}`)
    return new Response(events.map((event) => `data: ${JSON.stringify(event)}\n\n`).join(""))
  }
  const anthropic = createAnthropic({ apiKey: "none", baseURL: "http://localhost/v1", fetch })
  /** One line for each block of a request. */
  const read = (at = -1): Array<string> => {
    const blocks = bodies.at(at).messages.flatMap(({ content }: any) => content)
    const nameOf = (of: string) => blocks.find(({ id }: any) => id === of).name
    return blocks.map(({ content, input, is_error, name, status, text, tool_use_id: of, type }: any) => {
      if (type !== "tool_result") return text ?? `${name}(${JSON.stringify(input)})`
      if (status === "running") return `${nameOf(of)} runs`
      return nameOf(of) === "wait"
        ? "waited"
        : `${nameOf(of)} ${is_error || status === "failed" ? "fails" : "="} ${content}`
    })
  }
  const wait = anthropic.tools.wait_20261101({ maxWaitSeconds: 600 })
  return { anthropic, bodies, faults, model: anthropic("claude-opus-5-5"), read, wait }
}

/** A tool of the AI SDK that Claude need not wait for. */
export const marked = (execute: (signal: AbortSignal) => unknown) =>
  tool({
    inputSchema: z.object({}),
    providerOptions: { anthropic: { async: true } },
    execute: async (_, { abortSignal }) => execute(abortSignal!)
  })

export const plain = (execute: () => unknown) => tool({ inputSchema: z.object({}), execute: async () => execute() })
