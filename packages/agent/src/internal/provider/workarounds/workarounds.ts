/**
 * Changes a request that its provider has refused. Each change costs the model something, so we make it only after a refusal. The answer that follows
 * records the changes, and later requests of the conversation make them at once, also in another process.
 */
import * as Struct from "effect/Struct"
import { type AiError, type AiTools, Prompt, type Toolkit } from "../../effectAi.ts"
import { changed } from "../changed.ts"
import { type Files, suspectsIn, without } from "./files.ts"
import { loosened, withShortDescriptions, withoutPatterns } from "./loose.ts"
import { blamesContent, causesOfForm, descriptionLimitIn } from "../errors/refusals.ts"
import {
  alternating,
  withInstructions,
  withOneSystem,
  withoutSystem,
  withShortIds,
  withThoughts
} from "../prompt/roles.ts"
import { withoutRefusedThinking, withoutThinking } from "./thinking.ts"
import { unansweredIn, withoutTexts } from "./unanswered.ts"
import { withoutOpenCalls, withoutReferences } from "./hosted.ts"

/** Stored in the options of an answer. */
export interface Workarounds {
  readonly refusedFiles?: Files
  /** Fingerprints of messages and results. */
  readonly refusedTexts?: ReadonlyArray<string>
  /** The most characters of each result before this answer. */
  readonly cutResults?: number
  /** The user and the assistant take turns. */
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
export const formFor = (error: AiError.AiError, made: Workarounds): Workarounds | undefined => {
  const cause = causesOfForm(error).find((one) => made[one] === undefined)
  if (cause === undefined) return undefined
  return cause === "maxDescription" ? { maxDescription: descriptionLimitIn(error) } : { [cause]: true }
}

/** The files to leave out, likeliest first. */
export const filesFor = (prompt: Prompt.Prompt): ReadonlyArray<Workarounds> =>
  suspectsIn(prompt).map((refusedFiles) => ({ refusedFiles }))

/** The texts to leave out, likeliest first. */
export const textsFor = (error: AiError.AiError, prompt: Prompt.Prompt): ReadonlyArray<Workarounds> =>
  blamesContent(error) ? unansweredIn(prompt).map((refusedTexts) => ({ refusedTexts })) : []

export const both = (one: Workarounds, other: Workarounds): Workarounds => ({
  ...one,
  ...other,
  ...(one.refusedFiles && other.refusedFiles && { refusedFiles: [...one.refusedFiles, ...other.refusedFiles] })
})

const recordOf = ({ options }: Prompt.Message) => options["toolscope"] as Workarounds | undefined

/** Leaves out what the answers of a conversation have recorded. */
export const withoutRecorded = (
  given: Prompt.Prompt,
  { refusedFiles = [], refusedTexts }: Workarounds
): Prompt.Prompt => {
  const prompt = withoutRefusedThinking(given)
  return without(
    refusedTexts === undefined ? prompt : withoutTexts(prompt, [], (answer) => recordOf(answer)?.refusedTexts ?? []),
    refusedFiles
  )
}

/** Leaves out the suspects of one try. */
export const leavingOut = (prompt: Prompt.Prompt, { refusedFiles = [], refusedTexts }: Workarounds): Prompt.Prompt =>
  without(refusedTexts === undefined ? prompt : withoutTexts(prompt, refusedTexts, () => []), refusedFiles)

type Tools = Toolkit.WithHandler<AiTools>

/** Applies the changes of form to a request. */
export const inForm = (prompt: Prompt.Prompt, tools: Tools, made: Workarounds): readonly [Prompt.Prompt, Tools] => {
  if (made.dropsThinking) prompt = withoutThinking(prompt)
  if (made.noOpenCalls) prompt = withoutOpenCalls(prompt)
  if (made.noReferences) prompt = withoutReferences(prompt)
  if (made.isLoose) tools = loosened(tools)
  if (made.noPatterns) tools = withoutPatterns(tools)
  if (made.maxDescription !== undefined) {
    const { moved, short } = withShortDescriptions(tools, made.maxDescription)
    tools = short
    prompt = withInstructions(prompt, moved)
  }
  // templates that want turns count a second system message as a turn
  if (made.oneSystem ?? made.alternates) prompt = withOneSystem(prompt)
  if (made.noSystem) prompt = withoutSystem(prompt)
  if (made.alternates) prompt = alternating(prompt)
  if (made.hasThoughts) prompt = withThoughts(prompt)
  return [made.shortIds ? withShortIds(prompt) : prompt, tools]
}

/** The workarounds that earlier answers have recorded for the whole conversation. */
export const recordedIn = ({ content }: Prompt.Prompt): Workarounds =>
  content.reduce<Workarounds>((all, message) => {
    const recorded = recordOf(message)
    return recorded === undefined ? all : both(all, Struct.omit(recorded, ["dropsThinking", "cutResults"]))
  }, {})

/** Records workarounds in an answer. Providers read only the options that have their name. */
export const recording = (answer: Prompt.Prompt, workarounds: Workarounds): Prompt.Prompt =>
  Prompt.fromMessages(
    answer.content.map((message, i) =>
      i === 0 ? changed(message, { options: { ...message.options, toolscope: { ...workarounds } } }) : message
    )
  )
