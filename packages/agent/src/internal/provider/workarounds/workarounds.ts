/**
 * Changes a request that its provider has refused. Each change costs the model something, so we make it only after a refusal. The answer that follows
 * records the changes, and later requests of the conversation make them at once, also in another process.
 */
import * as Struct from "effect/Struct"
import { type AiError, type AiTools, Prompt, type Toolkit } from "../../effectAi.ts"
import { copyWith } from "../copyWith.ts"
import { type FileFingerprints, listSuspectFileSets, withoutFiles } from "./files.ts"
import { withLooseSchemas, withShortDescriptions, withoutPatterns } from "./loose.ts"
import { blamesContent, listFormWorkarounds, descriptionLimitIn } from "../errors/refusals.ts"
import {
  withAlternatingRoles,
  withInstructions,
  withOneSystemMessage,
  moveSystemIntoUserMessage,
  withShortIds,
  withReasoningInEveryAnswer
} from "../prompt/roles.ts"
import { withoutRefusedThinking, withoutThinking } from "./thinking.ts"
import { listSuspectTextSets, withoutTexts } from "./unanswered.ts"
import { withoutOpenProviderCalls, withoutItemReferences } from "./hosted.ts"

/** Stored in the options of an answer, so the keys cannot change. */
export interface Workarounds {
  readonly refusedFiles?: FileFingerprints
  /** Fingerprints of messages and results. */
  readonly refusedTexts?: ReadonlyArray<string>
  /** The most characters of each result before this answer. */
  readonly cutResults?: number
  /** The messages of the user and the assistant alternate. */
  readonly alternates?: true
  /** No tool is strict, and parameters with odd names are only described. */
  readonly isLoose?: true
  /** All instructions are one message, the first. */
  readonly oneSystem?: true
  /** The instructions open the user's first message. */
  readonly noSystem?: true
  /** Call ids are nine letters and digits. */
  readonly shortIds?: true
  /** Earlier answers are sent whole, because the provider no longer has them. */
  readonly noReferences?: true
  /** The provider's calls that a message has overtaken are left out. */
  readonly noOpenCalls?: true
  /** Every answer has reasoning, if only a space. */
  readonly hasThoughts?: true
  /** The signed thinking before this answer is left out. Later thinking is sent, until the provider refuses that too. */
  readonly dropsThinking?: true
  /** Patterns are only described. */
  readonly noPatterns?: true
  /** A longer description of a tool moves into the instructions. */
  readonly maxDescription?: number
}

/** The change of form that the error asks for, unless it has been made. */
export const nextFormWorkaround = (error: AiError.AiError, applied: Workarounds): Workarounds | undefined => {
  const cause = listFormWorkarounds(error).find((workaround) => applied[workaround] === undefined)
  if (cause === undefined) return undefined
  return cause === "maxDescription" ? { maxDescription: descriptionLimitIn(error) } : { [cause]: true }
}

/** The files to leave out, likeliest first. */
export const listFileWorkarounds = (prompt: Prompt.Prompt, required: FileFingerprints): ReadonlyArray<Workarounds> =>
  listSuspectFileSets(prompt, required).map((refusedFiles) => ({ refusedFiles }))

/** The texts to leave out, likeliest first. */
export const listTextWorkarounds = (error: AiError.AiError, prompt: Prompt.Prompt): ReadonlyArray<Workarounds> =>
  blamesContent(error) ? listSuspectTextSets(prompt).map((refusedTexts) => ({ refusedTexts })) : []

export const mergeWorkarounds = (first: Workarounds, second: Workarounds): Workarounds => ({
  ...first,
  ...second,
  ...(first.refusedFiles && second.refusedFiles && { refusedFiles: [...first.refusedFiles, ...second.refusedFiles] })
})

const readRecordOf = ({ options }: Prompt.Message) => options["toolscope"] as Workarounds | undefined

/** Leaves out what the answers of a conversation have recorded. */
export const omitRecordedContent = (
  originalPrompt: Prompt.Prompt,
  { refusedFiles = [], refusedTexts }: Workarounds
): Prompt.Prompt => {
  const prompt = withoutRefusedThinking(originalPrompt)
  return withoutFiles(
    refusedTexts === undefined
      ? prompt
      : withoutTexts(prompt, /* newestRefused */ [], (answer) => readRecordOf(answer)?.refusedTexts ?? []),
    refusedFiles
  )
}

/** Leaves out the files and texts that one retry suspects. */
export const omitSuspectContent = (
  prompt: Prompt.Prompt,
  { refusedFiles = [], refusedTexts }: Workarounds
): Prompt.Prompt =>
  withoutFiles(refusedTexts === undefined ? prompt : withoutTexts(prompt, refusedTexts, () => []), refusedFiles)

type Tools = Toolkit.WithHandler<AiTools>

/** Applies the changes of form to a request. */
export const applyFormWorkarounds = (
  prompt: Prompt.Prompt,
  tools: Tools,
  applied: Workarounds
): readonly [Prompt.Prompt, Tools] => {
  if (applied.dropsThinking) prompt = withoutThinking(prompt)
  if (applied.noOpenCalls) prompt = withoutOpenProviderCalls(prompt)
  if (applied.noReferences) prompt = withoutItemReferences(prompt)
  if (applied.isLoose) tools = withLooseSchemas(tools)
  if (applied.noPatterns) tools = withoutPatterns(tools)
  if (applied.maxDescription !== undefined) {
    const { movedDescriptions, shortenedTools } = withShortDescriptions(tools, applied.maxDescription)
    tools = shortenedTools
    prompt = withInstructions(prompt, movedDescriptions)
  }
  // A template that wants alternating roles counts a second system message as one of them, so join those too.
  if (applied.oneSystem ?? applied.alternates) prompt = withOneSystemMessage(prompt)
  if (applied.noSystem) prompt = moveSystemIntoUserMessage(prompt)
  if (applied.alternates) prompt = withAlternatingRoles(prompt)
  if (applied.hasThoughts) prompt = withReasoningInEveryAnswer(prompt)
  return [applied.shortIds ? withShortIds(prompt) : prompt, tools]
}

/** The workarounds that earlier answers have recorded for the whole conversation. */
export const readRecordedWorkarounds = ({ content }: Prompt.Prompt): Workarounds =>
  content.reduce<Workarounds>((merged, message) => {
    const recorded = readRecordOf(message)
    return recorded === undefined
      ? merged
      : mergeWorkarounds(merged, Struct.omit(recorded, ["dropsThinking", "cutResults"]))
  }, {})

/** Records workarounds in an answer. Providers read only the options that have their name. */
export const recordWorkarounds = (answer: Prompt.Prompt, workarounds: Workarounds): Prompt.Prompt =>
  Prompt.fromMessages(
    answer.content.map((message, i) =>
      i === 0 ? copyWith(message, { options: { ...message.options, toolscope: { ...workarounds } } }) : message
    )
  )
