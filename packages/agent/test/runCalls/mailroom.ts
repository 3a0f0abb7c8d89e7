/**
 * A chat that mails and searches, with a provider as strict as OpenAI, for the tests of stops.
 */
import { AiTools, ScriptedModel } from "@toolscope/agent"
import { Contract, Refusal } from "@toolscope/core"
import { AiError, type Prompt } from "effect/ai"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { type Around, call, declare, makeShop, type Parts } from "./shop.ts"

export const refusal = (description: string) => ({
  fail: AiError.make({ module: "model", method: "ask", reason: new AiError.InvalidRequestError({ description }) })
})

/** Each call has exactly one result, before anybody speaks again. */
const isValid = ({ content: messages }: Prompt.Prompt): boolean => {
  const open = new Set<string>()
  for (const message of messages) {
    if (message.content.length === 0 || (message.role !== "tool" && open.size > 0)) return false
    for (const part of message.role === "system" ? [] : message.content)
      if (part.type === "tool-call" && !part.providerExecuted) open.add(part.id)
      else if (part.type === "tool-result" && !open.delete(part.id)) return false
  }
  return open.size === 0
}

export const decide = (parts: Parts, approved = true): Prompt.MessageEncoded => ({
  role: "tool",
  content: parts
    .filter((part) => part.type === "tool-approval-request")
    .map(({ approvalId }) => ({ type: "tool-approval-response", approvalId, approved }))
})

export interface Settings {
  readonly name?: string
  readonly rememberStops?: boolean
  /** More options of the tool `mail`. */
  readonly mail?: object
  readonly mailContract?: Contract.Contract
  /** The answers before "Done.". */
  readonly turns?: ReadonlyArray<ScriptedModel.Turn>
  readonly refuse?: (prompt: Prompt.Prompt) => string | undefined
  /** The service refuses the first mail. */
  readonly isBusyAtFirst?: boolean
  readonly searching?: Effect.Effect<void>
}

/** A mail takes 20 ms, and a search 50. */
export const makeMailroom = (settings: Settings = {}) => {
  const { name = crypto.randomUUID(), rememberStops = true, searching = Effect.sleep(50) } = settings
  const turns = [...(settings.turns ?? [[call("mail"), call("search")]])]
  const seen = { begun: 0, sent: 0, refused: 0, prompts: [] as Array<Prompt.Prompt> }
  const mail = Effect.gen(function* () {
    if (seen.begun++ === 0 && settings.isBusyAtFirst === true) return yield* Effect.die(new Refusal("busy"))
    yield* Effect.sleep(20)
    seen.sent++
    return "sent as M-17"
  })
  const { handlers, toolkit } = makeShop(
    [declare("mail", settings.mailContract ?? Contract.request(), settings.mail), () => mail],
    [declare("search", Contract.readOnly), () => Effect.as(searching, "found")]
  )
  const model = ScriptedModel.layer((prompt) => {
    const why = isValid(prompt) ? settings.refuse?.(prompt) : "a call has no result"
    if (why !== undefined) return (seen.refused++, refusal(why))
    seen.prompts.push(prompt)
    return turns.shift() ?? { text: "Done.", after: 30 }
  })
  const around: Around = (loop) =>
    AiTools.conversation(name, { rememberStops })(AiTools.runCalls({ early: true })(loop))
  const read = () => JSON.stringify(seen.prompts.at(-1)!.content)
  return { around, layer: Layer.merge(handlers, model), read, seen, toolkit, turns }
}
