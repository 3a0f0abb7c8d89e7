/**
 * Adapts the conversation to the provider: every request is one that providers accept, and every answer comes back with the names of the
 * application. The conversation itself is never changed.
 */
import { ExactJson } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Ai from "../ai.ts"
import type { Repair } from "../received.ts"
import { type AgentTools, fanoutName } from "../tools.ts"
import { changed } from "./changed.ts"
import { type Files, isRefusal, recording, refusedIn, suspectsIn, without } from "./files.ts"
import { messagesFor } from "./messages.ts"
import { isRecord } from "./text.ts"

type Offer = Pick<AgentTools, "forModel" | "hasFanout" | "names">
type Asked = Effect.Effect<Ai.Answer, Ai.AiError.AiError, Ai.LanguageModel.LanguageModel>

/** Asks the model. `prompt` is the part of the `history` that it reads. */
export const request = (
  history: Ai.Prompt.Prompt,
  prompt: Ai.Prompt.Prompt,
  tools: Offer,
  repair: Repair,
  onText: Ai.OnText
): Asked => {
  const { originals } = tools.names
  const messages = without(messagesFor(history, prompt, tools.names), refusedIn(history))
  const repairOriginal: Repair =
    repair && ((broken) => repair({ ...broken, name: originals.get(broken.name) ?? broken.name }))
  let hasBegun = false
  const ask = (files: Files, suspects?: ReadonlyArray<Files>): Asked =>
    Ai.ask(history, without(messages, files), tools.forModel, repairOriginal, (_tag, delta) => {
      hasBegun = true
      onText(_tag, delta)
    }).pipe(
      Effect.map((answer) =>
        files.length === 0 ? answer : { ...answer, messages: recording(answer.messages, files) }
      ),
      Effect.catch((error) => {
        const [next, ...rest] = hasBegun || !isRefusal(error) ? [] : (suspects ?? suspectsIn(messages))
        return next === undefined ? Effect.fail(error) : ask(next, rest)
      })
    )
  return originals.size === 0 ? ask([]) : Effect.map(ask([]), (answer) => withOriginalNames(answer, tools))
}

const withOriginalNames = (answer: Ai.Answer, { hasFanout, names }: Offer): Ai.Answer => {
  const original = (name: string) => names.originals.get(name) ?? name
  const inPlan = <A>(node: A): A => {
    if (Array.isArray(node)) return node.map(inPlan) as A
    if (!isRecord(node)) return node
    if (typeof node["call"] === "string") return { ...node, call: original(node["call"]) }
    return Object.fromEntries(Object.entries(node).map(([key, value]) => [key, inPlan(value)])) as A
  }
  const calls = answer.calls.map((call): Ai.ModelCall => {
    if (!hasFanout || call.name !== fanoutName) return { ...call, name: original(call.name) }
    const exact = call.exact === undefined ? {} : { exact: ExactJson.stringify(inPlan(ExactJson.parse(call.exact))) }
    return { ...call, params: inPlan(call.params), ...exact }
  })
  const messages = answer.messages.content.map((message) =>
    message.role === "assistant"
      ? changed(message, {
          content: message.content.map((part) =>
            part.type === "tool-call" ? changed(part, { name: original(part.name) }) : part
          )
        })
      : message
  )
  return { ...answer, calls, messages: Ai.Prompt.fromMessages(messages) }
}
