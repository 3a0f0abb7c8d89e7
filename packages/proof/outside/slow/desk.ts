/**
 * Lets a model without an endpoint answer all tasks side by side. Each time it runs the command `FOLDER/turn` with its responses, it reads
 * what the conversations have received since. The desk shows it neither a task's name nor a verdict.
 */
import { once } from "node:events"
import { mkdirSync, writeFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { resolve } from "node:path"
import { text } from "node:stream/consumers"
import { setTimeout as pause } from "node:timers/promises"
import { isDeepStrictEqual } from "node:util"
import * as z from "zod"
import type { Arm } from "./arms.ts"
import { type Body, type Message, play, type Played } from "./play.ts"

const Calls = z.array(z.object({ name: z.string(), arguments: z.unknown().optional() })).min(1)
const Reply = z.union([z.string().min(1), Calls, z.object({ text: z.string().optional(), calls: Calls })])
export type Reply = z.infer<typeof Reply>

/** A reply as a streamed chat completion. `turn` makes the ids of its calls unique. */
export const toResponse = (reply: Reply, turn: number): Response => {
  const { calls, text = "" } =
    typeof reply === "string" ? { text: reply, calls: [] } : Array.isArray(reply) ? { calls: reply } : reply
  const tool_calls = calls.map(({ arguments: params = {}, name }, index) => ({
    index,
    id: `call_${turn}_${index + 1}`,
    type: "function",
    function: { name, arguments: typeof params === "string" ? params : JSON.stringify(params) }
  }))
  const choice = {
    index: 0,
    delta: { role: "assistant", content: text, tool_calls },
    finish_reason: calls.length > 0 ? "tool_calls" : "stop"
  }
  const events = `data: ${JSON.stringify({ id: `r${turn}`, choices: [choice] })}\n\ndata: [DONE]\n\n`
  return new Response(events, { headers: { "content-type": "text/event-stream" } })
}

interface Conversation {
  /** The requests that the model has answered. */
  readonly answered: Array<Body>
  waiting?: { readonly body: Body; readonly respond: (response: Response) => void } | undefined
  played?: Played
}

const begin = (name: string, arm: Arm): Conversation => {
  const conversation: Conversation = { answered: [] }
  const player = (body: Body) => new Promise<Response>((respond) => (conversation.waiting = { body, respond }))
  void play(name, arm, player).then((played) => (conversation.played = played))
  return conversation
}

const showMessage = ({ content, role, tool_call_id, tool_calls = [] }: Message): Array<string> => {
  const label = role === "tool" ? `result of ${tool_call_id}` : role
  const words = typeof content === "string" ? content : JSON.stringify(content)
  const calls = tool_calls.map(({ function: call, id }) => `assistant: ${id} = ${call.name} ${call.arguments}`)
  const hasOnlyCalls = calls.length > 0 && (content ?? "") === ""
  return hasOnlyCalls ? calls : [`${label}: ${words}`, ...calls]
}

/** Shows the new part of a conversation. `declaredIn` has the conversation that first showed each tool. */
const showNews = (
  { answered, waiting }: Conversation,
  number: number,
  declaredIn: Map<string, number>
): Array<string> => {
  if (waiting === undefined) return []
  const { messages, tool_choice = "auto", tools = [] } = waiting.body
  const last = answered.at(-1)
  const known = last?.messages ?? []
  const isContinued = isDeepStrictEqual(known, messages.slice(0, known.length))
  const hasNewTools = !isDeepStrictEqual(last?.tools ?? [], tools)
  const declarations = tools.map(({ function: declared }) => {
    const whole = JSON.stringify(declared)
    const first = declaredIn.get(whole) ?? number
    declaredIn.set(whole, first)
    return first === number ? `tool: ${whole}` : `tool: ${declared.name} (declared as in conversation ${first})`
  })
  const lines = [
    `## conversation ${number}${isContinued ? "" : " (from its beginning)"}`,
    ...(hasNewTools && last !== undefined ? [`The conversation now has these ${tools.length} tools:`] : []),
    ...(hasNewTools ? declarations : []),
    ...(tool_choice === "auto" ? [] : [`tool_choice: ${JSON.stringify(tool_choice)}`]),
    ...messages.slice(isContinued ? known.length : 0).flatMap(showMessage)
  ]
  return [lines.join("\n")]
}

const instructionsFor = (
  command: string
): string => `You are the language model of several separate conversations. Run this command to read them:

echo '{}' | ${command}

It prints the tools and the messages of each open conversation. Write the assistant's next response for each, and send them all as one JSON object, by the number of the conversation:

${command} <<'END'
{"1": [{"name": "some_tool", "arguments": {"key": "value"}}], "2": "A text for the user."}
END

A response is a list of tool calls, or a text, or both, as {"text": "...", "calls": [...]}. The command then prints what is new. Continue until it prints "All conversations have ended."

Treat each conversation as if it were your only one. Write each response yourself, without a program. Run no other command, and read no file but the one that the output names if it is cut off.
`

/** The shells of models often cut long output, so the command keeps all of it in a file. */
const commandFor = (port: number): string => `#!/bin/sh
latest="$(dirname "$0")/latest.txt"
curl -sS --noproxy '*' --data-binary @- http://127.0.0.1:${port} > "$latest" || exit
head -c 28000 "$latest"
if [ "$(wc -c < "$latest")" -gt 28000 ]; then printf '\\n[Cut off. Read the rest with: tail -c +28001 %s]\\n' "$latest"; fi
`

export const playAtDesk = async (names: ReadonlyArray<string>, arm: Arm, desk: string): Promise<Array<Played>> => {
  const folder = resolve(desk)
  const conversations = names.map((name) => begin(name, arm))
  const declaredIn = new Map<string, number>()
  const untilAllWait = async () => {
    while (conversations.some(({ played, waiting }) => (played ?? waiting) === undefined)) await pause(20)
  }
  const takeTurn = async (input: string): Promise<string> => {
    await untilAllWait()
    const replies = Object.entries(z.record(z.string(), Reply).parse(JSON.parse(input))).map(([number, reply]) => {
      const conversation = conversations[Number(number) - 1]
      if (conversation?.waiting === undefined) throw new Error(`conversation ${number} is not open`)
      return { conversation, reply }
    })
    for (const { conversation, reply } of replies) {
      const { body, respond } = conversation.waiting!
      conversation.waiting = undefined
      respond(toResponse(reply, conversation.answered.push(body)))
    }
    await untilAllWait()
    const news = conversations.flatMap((conversation, at) => showNews(conversation, at + 1, declaredIn))
    return news.join("\n\n") || "All conversations have ended."
  }
  const server = createServer((request, response) => {
    void text(request)
      .then(takeTurn)
      .catch((error: unknown) => `Nothing was sent. ${String(error)}`)
      .then((output) => {
        response.end(`${output}\n`)
        if (conversations.every(({ played }) => played !== undefined)) server.close()
      })
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  mkdirSync(folder, { recursive: true })
  writeFileSync(`${folder}/turn`, commandFor((server.address() as AddressInfo).port), { mode: 0o755 })
  writeFileSync(`${folder}/instructions.txt`, instructionsFor(`${folder}/turn`))
  console.error(`Give the model the text of ${folder}/instructions.txt`)
  await once(server, "close")
  return conversations.map(({ played }) => played!)
}
