/**
 * The real `@ai-sdk/anthropic` in front of a scripted server, which refuses a request that breaks the rules of async tools.
 */
import { createAnthropic } from "@ai-sdk/anthropic"
import { tool } from "ai"
import * as z from "zod"

/** A text, calls as `[tool, input]`, or the status of an error. */
export type Reply = string | ReadonlyArray<readonly [string, object?]> | number
/** A response in the blocks of the API. */
export interface Blocks {
  readonly blocks: ReadonlyArray<object>
  readonly stop: string
}
export type Script = ReadonlyArray<Reply | Blocks | (() => Reply | Blocks | Promise<Reply | Blocks>)>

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
      if (status === "running" && !(declares("wait") && declares(call.name)))
        return `the running result of ${of} needs its tools`
      call.state = status === "running" ? status : "ended"
    }
    if (role === "user" && [...calls.values()].some(({ state }) => state === "asked")) return "a call has no result"
  }
  return undefined
}

const blocksOf = (reply: Exclude<Reply, number> | Blocks, newId: () => string): Blocks => {
  if (typeof reply === "string") return { blocks: [{ type: "text", text: reply }], stop: "end_turn" }
  if ("blocks" in reply) return reply
  return {
    blocks: reply.map(([name, input = {}]) => ({ type: "tool_use", id: newId(), name, input })),
    stop: "tool_use"
  }
}

/** The start of a block, and its delta. */
const piecesOf = (block: any): ReadonlyArray<object> => {
  if (block.type === "text")
    return [
      { ...block, text: "" },
      { type: "text_delta", text: block.text }
    ]
  if (!("input" in block)) return [block]
  return [
    { ...block, input: {} },
    { type: "input_json_delta", partial_json: JSON.stringify(block.input) }
  ]
}

const eventsOf = ({ blocks, stop }: Blocks) => {
  const usage = { input_tokens: 10, output_tokens: 5 }
  return [
    { type: "message_start", message: { id: "m", role: "assistant", content: [], usage } },
    ...blocks
      .map(piecesOf)
      .flatMap(([block, delta], index) => [
        { type: "content_block_start", index, content_block: block },
        ...(delta === undefined ? [] : [{ type: "content_block_delta", index, delta }]),
        { type: "content_block_stop", index }
      ]),
    { type: "message_delta", delta: { stop_reason: stop }, usage },
    { type: "message_stop" }
  ]
}

/** Gives these replies in order, and then says "Done.". `refuse` finds further faults in a request. */
export const claude = ([...script]: Script, refuse: (body: any) => string | undefined = () => undefined) => {
  const bodies: Array<any> = []
  const faults: Array<string> = []
  let count = 0
  const fetch = async (_: unknown, init?: RequestInit) => {
    init?.signal?.throwIfAborted()
    bodies.push(JSON.parse(init!.body as string))
    const fault = refuse(bodies.at(-1)) ?? findFault(bodies.at(-1))
    if (fault !== undefined) faults.push(fault)
    const next = fault === undefined ? (script.shift() ?? "Done.") : 400
    const reply = typeof next === "function" ? await next() : next
    if (typeof reply === "number")
      return Response.json({ type: "error", error: { type: "api_error", message: fault ?? "down" } }, { status: reply })
    const events = eventsOf(blocksOf(reply, () => `toolu_${String(++count).padStart(20, "0")}`))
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
