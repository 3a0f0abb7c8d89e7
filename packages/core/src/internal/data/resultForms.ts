/**
 * Some tools that a provider defines, and the application runs, take their results only in a fixed **form**. OpenAI's
 * package throws for any other JSON, and sends an error or a denial as the answer to a function that was never called.
 * The tools of Anthropic, and OpenAI's custom tools, accept any result.
 *
 * A **note** is whatever Toolscope has put around a value, such as a warning or the results of async calls.
 *
 * - **A value in its form stays as it is**, so a request only grows.
 * - **No text is dropped.** A form without a field for text gets an empty value, and the caller gets the text back.
 */
import { hasProperty, isNumber, isObject, isString } from "effect/Predicate"

/** The output of a tool in the AI SDK, such as `{ type: "error-text", value }`. */
interface Output {
  readonly type: string
  readonly value?: unknown
  readonly reason?: string | undefined
}

type Fields = { readonly [key: string]: unknown }

export interface FittedResult {
  readonly value: Fields
  /** The text for which the form has no field. */
  readonly leftover?: string
}

export interface ResultForm {
  /** Whether an excerpt of a value is still of use. Half an image is not. */
  readonly mayBeCut: boolean
  readonly fits: (value: Fields) => boolean
  readonly addNote: (value: Fields, note: string) => FittedResult
  /** Stands in for a missing value. `input` is that of the call. */
  readonly fromText: (text: string, isFailure: boolean, input: unknown) => FittedResult
}

const prependNote = (note: string, text: unknown = ""): string => (text === "" ? note : `${note}\n${String(text)}`)

const isCommandResult = (entry: unknown): boolean => {
  if (!isObject(entry) || !isString(entry["stdout"]) || !isString(entry["stderr"])) return false
  const { exitCode, type } = Object(entry["outcome"]) as Fields
  return type === "timeout" || (type === "exit" && isNumber(exitCode))
}

const headlineLength = 150

/** Reads how a call has ended from the start of its explanation. A call without an exit code, such as a denied one, gets 1. */
const readOutcome = (explanation: string): Fields => {
  const headline = explanation.slice(0, headlineLength).split("\n")[0]!
  const exitCode = /Exit code (\d+)/.exec(headline)?.[1]
  const hasTimedOut = exitCode === undefined && /no answer within \d/.test(headline)
  return hasTimedOut ? { type: "timeout" } : { type: "exit", exitCode: Number(exitCode ?? 1) }
}

const shell: ResultForm = {
  mayBeCut: true,
  fits: ({ output }) => Array.isArray(output) && output.every(isCommandResult),
  // Each entry stands for one command, so a note joins the last entry instead of adding one.
  addNote: (value, note) => {
    const entries = value["output"] as ReadonlyArray<Fields>
    const last = entries.at(-1) ?? { stdout: "", stderr: "", outcome: { type: "exit", exitCode: 0 } }
    const output = [...entries.slice(0, -1), { ...last, stderr: prependNote(note, last["stderr"]) }]
    return { value: { ...value, output } }
  },
  fromText: (text, isFailure) => {
    if (!isFailure) return { value: { output: [{ stdout: text, stderr: "", outcome: { type: "exit", exitCode: 0 } }] } }
    return { value: { output: [{ stdout: "", stderr: text, outcome: readOutcome(text) }] } }
  }
}

const addNoteToOutput: ResultForm["addNote"] = (value, note) => ({
  value: { ...value, output: prependNote(note, value["output"]) }
})

const localShell: ResultForm = {
  mayBeCut: true,
  fits: (value) => isString(value["output"]),
  addNote: addNoteToOutput,
  fromText: (text) => ({ value: { output: text } })
}

const applyPatch: ResultForm = {
  mayBeCut: true,
  fits: ({ output = "", status }) => (status === "completed" || status === "failed") && isString(output),
  addNote: addNoteToOutput,
  fromText: (text, isFailure) => ({ value: { status: isFailure ? "failed" : "completed", output: text } })
}

const leaveNoteOver: ResultForm["addNote"] = (value, note) => ({ value, leftover: note })

/** The notice in an excerpt has line breaks, which no URL has. */
const isWholeUrl = (url: unknown): boolean => isString(url) && !url.includes("\n[")

/** A PNG of one black pixel. */
const blankImageUrl =
  "data:image/png;base64,iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAIAAACQd1PeAAAADElEQVR4nGNgYGAAAAAEAAH2FzhVAAAAAElFTkSuQmCC"

const computer: ResultForm = {
  mayBeCut: false,
  fits: ({ output }) => {
    const { fileId, imageUrl, type } = Object(output) as Fields
    return type === "computer_screenshot" && (imageUrl === undefined ? isString(fileId) : isWholeUrl(imageUrl))
  },
  addNote: leaveNoteOver,
  fromText: (text) => ({
    value: { output: { type: "computer_screenshot", imageUrl: blankImageUrl } },
    leftover: `There is no screenshot, so the image is blank. ${text}`
  })
}

const toolSearch: ResultForm = {
  mayBeCut: false,
  fits: ({ tools }) => Array.isArray(tools) && tools.every(isObject),
  addNote: leaveNoteOver,
  fromText: (text) => ({ value: { tools: [] }, leftover: text })
}

const emptyVideoMetadata = { durationSeconds: 0, width: 0, height: 0, sourceFps: 0, hasAudio: false }

const hasWholeMedia = (segment: unknown): boolean => {
  const { audio, frames = [] } = Object(segment) as { readonly audio?: Fields; readonly frames?: ReadonlyArray<Fields> }
  const urls = [audio?.["audioUrl"], ...[frames].flat().map((frame) => (Object(frame) as Fields)["imageUrl"])]
  return urls.every((url) => url === undefined || isWholeUrl(url))
}

const videoRead: ResultForm = {
  mayBeCut: false,
  fits: ({ output, type }) => (type === "metadata" ? isObject(output) : type === "read" && hasWholeMedia(output)),
  addNote: leaveNoteOver,
  fromText: (text, _isFailure, input) =>
    hasProperty(input, "type") && input.type === "metadata"
      ? {
          value: { type: "metadata", output: emptyVideoMetadata },
          leftover: `There is no metadata, so all figures are 0. ${text}`
        }
      : { value: { type: "read", output: text } }
}

const formByToolId: ReadonlyMap<unknown, ResultForm> = new Map([
  ["openai.shell", shell],
  ["openai.local_shell", localShell],
  ["openai.apply_patch", applyPatch],
  ["openai.computer", computer],
  ["openai.tool_search", toolSearch],
  ["openai.video_read", videoRead]
])

/** Takes a tool of the AI SDK, or its declaration in a request. Returns `undefined` if any result will do. */
export const findResultForm = (tool: object): ResultForm | undefined => {
  const { id, type } = tool as Fields
  return type === "provider" ? formByToolId.get(id) : undefined
}

const toText = (value: unknown): string => (isString(value) ? value : JSON.stringify(value))

const parseJson = (text: string): unknown => {
  try {
    return JSON.parse(text)
  } catch {
    return text
  }
}

interface NotedValue {
  readonly value: Fields
  readonly notes: ReadonlyArray<string>
}

/** Finds a value of this form. A warning has moved it into the field `value`, and late results into `result`. */
const findValue = (form: ResultForm, json: unknown): NotedValue | undefined => {
  if (!isObject(json)) return undefined
  if (form.fits(json)) return { value: json, notes: [] }
  const { ["value" in json ? "value" : "result"]: inner, ...otherFields } = json
  // beside late results, the value of a `toModelOutput` is quoted as text
  const found = findValue(form, isString(inner) ? parseJson(inner) : inner)
  if (found === undefined || Object.keys(otherFields).length === 0) return found
  const isOnlyMessage = Object.keys(otherFields).every((field) => field === "message" || field === "outcome")
  return {
    ...found,
    notes: [toText(isOnlyMessage ? (otherFields["message"] ?? otherFields) : otherFields), ...found.notes]
  }
}

/** The JSON values and texts that an output consists of, without its files. */
const listPieces = (output: Output): ReadonlyArray<unknown> => {
  if (output.type === "execution-denied") return [`Not allowed: ${output.reason ?? "the call was denied."}`]
  if (output.type !== "content") return [output.value]
  return (output.value as ReadonlyArray<Fields>).flatMap(({ text }) => (isString(text) ? [parseJson(text)] : []))
}

/** Brings the output of a call with this `input` into the form. */
export const fitResult = (form: ResultForm, output: Output, input: unknown): FittedResult => {
  const pieces = listPieces(output)
  const isFailure = output.type.startsWith("error") || output.type === "execution-denied"
  // The explanation of a failure is no value, even if it has the same fields.
  const candidates = isFailure ? [] : pieces.map((piece) => findValue(form, piece))
  const found = candidates.find((candidate) => candidate !== undefined)
  if (found === undefined) return form.fromText(pieces.map(toText).join("\n"), isFailure, input)
  const notes = pieces.flatMap((piece, index) => (candidates[index] === found ? found.notes : toText(piece)))
  return notes.length === 0 ? { value: found.value } : form.addNote(found.value, `[Note: ${notes.join("\n")}]`)
}
