/**
 * Changes a request that its provider has refused. Each change costs the model something, so we make it only after a refusal. The answer that follows
 * records the changes, and later requests of the conversation make them at once, also in another process.
 */
import { type AiError, Prompt } from "../effectAi.ts"
import { changed } from "./changed.ts"
import { type Files, suspectsIn, without } from "./files.ts"
import { alternating } from "./roles.ts"
import { unansweredIn, withoutTexts } from "./unanswered.ts"

/** Stored in the options of an answer. */
export interface Remedies {
  readonly refusedFiles?: Files
  /** Fingerprints of messages and results. */
  readonly refusedTexts?: ReadonlyArray<string>
  /** The user and the assistant take turns. */
  readonly alternates?: true
  /** No tool is strict, and parameters with odd names are only described. */
  readonly isLoose?: true
}

// providers have no codes for these causes, so we read their words
const aboutRoles = /roles? must alternate|unexpected role|expected last role/i
const aboutSchemas = /schema|grammar|strict|property keys/i
const aboutFiles = /(image|audio|video|pdf)[\w ]{0,30}not supported|not support[\w ]{0,30}(image|audio|video|pdf)/i
const aboutContent =
  /context.(length|window|size)|too (long|large)|token count|content.(filter|policy|management)|flagged/i

const statusOf = ({ reason }: AiError.AiError): number => ("http" in reason ? (reason.http?.response?.status ?? 0) : 0)

const isInvalid = (error: AiError.AiError): boolean =>
  ["InvalidRequestError", "InvalidUserInputError"].includes(error.reason._tag) || statusOf(error) === 415

/** Whether the request is too long, or a content filter has stopped it. */
const blamesContent = (error: AiError.AiError): boolean =>
  error.reason._tag === "ContentPolicyError" ||
  statusOf(error) === 413 ||
  (!error.isRetryable && aboutContent.test(error.message))

/** The change of form that the error asks for, unless it has been made. */
export const formFor = (error: AiError.AiError, made: Remedies): Remedies | undefined => {
  if (!isInvalid(error)) return undefined
  if (made.alternates === undefined && aboutRoles.test(error.message)) return { alternates: true }
  return made.isLoose === undefined && aboutSchemas.test(error.message) ? { isLoose: true } : undefined
}

/** Whether the content of the request may be the reason for an error. */
export const isRefusal = (error: AiError.AiError): boolean =>
  isInvalid(error) || blamesContent(error) || aboutFiles.test(error.message)

/** The files to leave out, likeliest first. */
export const filesFor = (prompt: Prompt.Prompt): ReadonlyArray<Remedies> =>
  suspectsIn(prompt).map((refusedFiles) => ({ refusedFiles }))

/** The texts to leave out, likeliest first. */
export const textsFor = (error: AiError.AiError, prompt: Prompt.Prompt): ReadonlyArray<Remedies> =>
  blamesContent(error) ? unansweredIn(prompt).map((refusedTexts) => ({ refusedTexts })) : []

export const both = (one: Remedies, other: Remedies): Remedies => ({
  ...one,
  ...other,
  ...(one.refusedFiles && other.refusedFiles && { refusedFiles: [...one.refusedFiles, ...other.refusedFiles] })
})

const recordOf = ({ options }: Prompt.Message) => options["toolscope"] as Remedies | undefined

/** Leaves out what the answers of a conversation have recorded. */
export const withoutRecorded = (prompt: Prompt.Prompt, { refusedFiles = [], refusedTexts }: Remedies): Prompt.Prompt =>
  without(
    refusedTexts === undefined ? prompt : withoutTexts(prompt, [], (answer) => recordOf(answer)?.refusedTexts ?? []),
    refusedFiles
  )

/** Leaves out the suspects of one try. */
export const leavingOut = (prompt: Prompt.Prompt, { refusedFiles = [], refusedTexts }: Remedies): Prompt.Prompt =>
  without(refusedTexts === undefined ? prompt : withoutTexts(prompt, refusedTexts, () => []), refusedFiles)

export const inForm = (prompt: Prompt.Prompt, { alternates }: Remedies): Prompt.Prompt =>
  alternates === undefined ? prompt : alternating(prompt)

/** The remedies that earlier answers have recorded. */
export const recordedIn = ({ content }: Prompt.Prompt): Remedies =>
  content.reduce<Remedies>((all, message) => {
    const recorded = recordOf(message)
    return recorded === undefined ? all : both(all, recorded)
  }, {})

/** Records remedies in an answer. Providers read only the options that have their name. */
export const recording = (answer: Prompt.Prompt, remedies: Remedies): Prompt.Prompt =>
  Prompt.fromMessages(
    answer.content.map((message, i) =>
      i === 0 ? changed(message, { options: { ...message.options, toolscope: { ...remedies } } }) : message
    )
  )
