/**
 * Texts that a provider refuses, because they are too long or its content filter stops them. Every later request would contain them too. We suspect
 * only what the model has never answered, and only once the user has written again: until then, the failure is the true answer.
 */
import * as Hash from "effect/Hash"
import { Prompt } from "../../effectAi.ts"
import { copyWith } from "../copyWith.ts"

type Text = Prompt.TextPart | Prompt.ToolResultPart

const fingerprints = new WeakMap<Text, string>()

const fingerprintOf = (part: Text): string => {
  const cached = fingerprints.get(part)
  if (cached !== undefined) return cached
  // a log may store the files of a result in another form
  const text = part.type === "text" ? part.text : `${part.id} ${JSON.stringify(part.result)}`
  const fingerprint = `${part.type} ${text.length} ${Hash.string(text)}`
  fingerprints.set(part, fingerprint)
  return fingerprint
}

const isText = (part: Prompt.Part): part is Text => part.type === "text" || part.type === "tool-result"

/** The sets of fingerprints to leave out: the messages, the results, and both. */
export const listSuspectTextSets = ({ content }: Prompt.Prompt): ReadonlyArray<ReadonlyArray<string>> => {
  if (content.at(-1)?.role !== "user") return []
  const unansweredMessages = content.slice(content.findLastIndex(({ role }) => role === "assistant") + 1, -1)
  const fingerprintsOfRole = (role: "user" | "tool") =>
    unansweredMessages.flatMap((message) =>
      message.role === role ? (message.content as ReadonlyArray<Prompt.Part>).filter(isText).map(fingerprintOf) : []
    )
  const sets = [fingerprintsOfRole("user"), fingerprintsOfRole("tool")].filter((set) => set.length > 0)
  return sets.length < 2 ? sets : [...sets, sets.flat()]
}

const omissionReason = "is not shown, because the provider refused a request that contained it."

const placeholderFor = (part: Text): Text => {
  if (part.type === "text") return Prompt.textPart({ text: `[A message ${omissionReason}]` })
  const { id, isFailure, name, providerExecuted } = part
  const result = `The call ${isFailure ? "did not succeed" : "succeeded"}. Its result ${omissionReason}`
  return Prompt.toolResultPart({ id, name, isFailure, providerExecuted, result })
}

/**
 * Replaces texts by placeholders: `newestRefused` after the last answer, and before each answer those that it has
 * recorded. The same text elsewhere stays, because it may only have stood beside the one that was refused.
 */
export const withoutTexts = (
  { content }: Prompt.Prompt,
  newestRefused: ReadonlyArray<string>,
  readRefusedBefore: (answer: Prompt.Message) => ReadonlyArray<string>
): Prompt.Prompt => {
  let refusedFingerprints = newestRefused
  const replace = (part: Prompt.Part) =>
    isText(part) && refusedFingerprints.includes(fingerprintOf(part)) ? placeholderFor(part) : part
  const reversed = content.toReversed().map((message) => {
    if (message.role === "assistant") refusedFingerprints = readRefusedBefore(message)
    if (message.role === "assistant" || message.role === "system" || refusedFingerprints.length === 0) return message
    return copyWith(message, { content: message.content.map(replace) as never })
  })
  return Prompt.fromMessages(reversed.reverse())
}
