/**
 * Lets a model without an endpoint answer all errands side by side. Each time it runs the command `FOLDER/turn` with its answers,
 * it reads what the conversations have received since. The desk shows it neither an errand's name nor a verdict.
 */
import { MockLanguageModelV4 } from "ai/test"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { once } from "node:events"
import { mkdirSync, writeFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { resolve } from "node:path"
import { text } from "node:stream/consumers"
import * as z from "zod"
import { Answer, streamAnswer } from "./answers.ts"
import { type Arm, type Model, play, type Played } from "./arms.ts"
import type { errands } from "./errands.ts"
import { wait } from "./services.ts"

type Request = Parameters<Model["doStream"]>[0]
type Entry = readonly [name: string, make: (typeof errands)[string]]

/** In its first turn, the model reads the whole conversation, which a script may have opened. */
const listNews = ({ prompt }: Request, isFirstTurn: boolean): Array<string> =>
  prompt
    .slice(isFirstTurn ? 0 : prompt.findLastIndex(({ role }) => role === "assistant") + 1)
    .flatMap(({ content, role }) => {
      if (typeof content === "string") return `${role}: ${content}`
      return content.map((part) => {
        if (part.type === "tool-call") return `${role} calls ${part.toolName}: ${JSON.stringify(part.input)}`
        if (part.type !== "tool-result") return `${role}: ${"text" in part ? part.text : JSON.stringify(part)}`
        const label = part.output.type.startsWith("error") ? "error" : "result"
        return `${label} of ${part.toolName}: ${JSON.stringify("value" in part.output ? part.output.value : part.output)}`
      })
    })

const makeClock = (now: () => number): Clock.Clock => {
  const live = Effect.runSync(Clock.clockWith(Effect.succeed))
  const nanos = () => BigInt(now()) * 1_000_000n
  return {
    currentTimeMillis: Effect.sync(now),
    currentTimeMillisUnsafe: now,
    currentTimeNanos: Effect.sync(nanos),
    currentTimeNanosUnsafe: nanos,
    monotonicTimeNanos: Effect.sync(nanos),
    monotonicTimeNanosUnsafe: nanos,
    sleep: (duration) => live.sleep(duration)
  }
}

interface Conversation {
  readonly name: string
  readonly turns: Array<{ readonly read: ReadonlyArray<string>; readonly answer: Answer }>
  waiting?: { readonly request: Request; readonly answer: (answer: Answer) => void } | undefined
  played?: Played
}

/** A turn takes one second on the clock of the services and of Toolscope. Otherwise no search would ever be late. */
const begin = (arm: Arm, [name, make]: Entry): Conversation => {
  const conversation: Conversation = { name, turns: [] }
  let skippedMillis = 0
  const now = () => Date.now() - skippedMillis
  const doStream = async (request: Request) => {
    const askedAt = Date.now()
    const answer = await new Promise<Answer>((answer) => (conversation.waiting = { request, answer }))
    skippedMillis += Date.now() - askedAt - 1_000
    return {
      stream: streamAnswer(
        answer,
        conversation.turns.push({ read: listNews(request, conversation.turns.length === 0), answer })
      )
    }
  }
  const model = new MockLanguageModelV4({ doStream })
  void play(arm, make(now), model, makeClock(now)).then((played) => (conversation.played = played))
  return conversation
}

export const playAtDesk = async (arm: Arm, chosen: ReadonlyArray<Entry>, desk: string): Promise<Array<Played>> => {
  const folder = resolve(desk)
  const conversations = chosen.map((entry) => begin(arm, entry))
  const declared = new Set<string>()
  const declare = (tool: NonNullable<Request["tools"]>[number]): string => {
    if (tool.type !== "function") return `tool: ${tool.name}`
    const whole = JSON.stringify({ name: tool.name, description: tool.description, parameters: tool.inputSchema })
    if (declared.has(whole)) return `tool: ${tool.name} (as declared before)`
    declared.add(whole)
    return `tool: ${whole}`
  }
  const show = ({ turns, waiting }: Conversation, index: number): Array<string> => {
    if (waiting === undefined) return []
    const tools = turns.length === 0 ? (waiting.request.tools ?? []).map(declare) : []
    return [[`## conversation ${index + 1}`, ...tools, ...listNews(waiting.request, turns.length === 0)].join("\n")]
  }
  const takeTurn = async (body: string): Promise<string> => {
    for (const [number, answer] of Object.entries(z.record(z.string(), Answer).parse(JSON.parse(body)))) {
      const conversation = conversations[Number(number) - 1]
      if (conversation?.waiting === undefined) continue
      conversation.waiting.answer(answer)
      conversation.waiting = undefined
    }
    while (conversations.some(({ played, waiting }) => (played ?? waiting) === undefined)) await wait(50)
    writeFileSync(
      `${folder}.json`,
      JSON.stringify(
        conversations.map(({ name, played, turns }) => ({ name, ...played, turns })),
        null,
        1
      )
    )
    return conversations.flatMap(show).join("\n\n") || "All conversations have ended."
  }
  const server = createServer((request, response) => {
    void text(request)
      .then(takeTurn)
      .catch(String)
      .then((news) => {
        response.end(`${news}\n`)
        if (conversations.every(({ played }) => played !== undefined)) server.close()
      })
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  mkdirSync(folder, { recursive: true })
  const script = `#!/bin/sh\ncurl -sS --noproxy '*' --data-binary @- ${url} | tee "$(dirname "$0")/latest.txt"\n`
  writeFileSync(`${folder}/turn`, script, { mode: 0o755 })
  await once(server, "close")
  return conversations.map(({ played }) => played!)
}
