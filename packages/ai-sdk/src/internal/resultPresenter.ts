/**
 * Prepares results for the model. Your program gets the values themselves.
 *
 * The model never reads more than `resultLimits`, and gets a tool for the rest. If a call was stopped and answered all the same, the model reads
 * both.
 *
 * The AI SDK shows no tool its `activeTools`, but asks for the lazy schema of each tool that it offers. If it has run a step without ever asking
 * for ours, the model cannot read on, so the default limits cut nothing.
 *
 * Some tools of a provider take their results only in a fixed *form*.
 */
import {
  findResultForm,
  fitResult,
  hasJson,
  notShown,
  readingOn,
  type ResultForm,
  resultJson,
  Room,
  warnOnce,
  withHiddenFields
} from "@toolscope/adapter/internal/shared/portable"
import { Excerpt } from "@toolscope/promise/internal/shared/adapters"
import { jsonSchema, type Tool, tool, type ToolExecutionOptions, type ToolSet } from "ai"
import { constVoid } from "effect/Function"

type ToolResult = { readonly toolCallId: string; readonly input: any; readonly output: any }
type ModelOutput = Awaited<ReturnType<NonNullable<ToolSet[string]["toModelOutput"]>>>

/** The part of a tool that decides what the model reads. */
interface OutputConverter {
  readonly toModelOutput?: (toolResult: any) => ModelOutput | PromiseLike<ModelOutput>
}

/** A position in a cut text, from which the model reads on. */
interface TextPosition {
  readonly id: string
  readonly from: number
}

export class ResultPresenter {
  private readonly limits: Excerpt.Limits
  /** By the messages of a turn: the `Room` that shares the turn's size limit among its results. */
  private readonly roomByTurn = new WeakMap<object, Room>()
  private readonly calls = new Map<
    string,
    { readonly turnRoom: Room; caveat?: string; isShared?: true; hasFailed?: true }
  >()
  /** The texts that the model has read only in part. */
  private readonly cutTexts = new Map<string, string>()

  private readonly hasOwnLimits: boolean
  /** Whether the AI SDK offers the model our tool that reads the rest of a cut result. */
  private readMoreVisibility: "unknown" | "offered" | "hidden" = "unknown"

  constructor(givenLimits: Partial<Excerpt.Limits>) {
    const { call = Excerpt.defaultLimits.call, turn = Excerpt.defaultLimits.turn } = givenLimits
    this.limits = { call, turn }
    this.hasOwnLimits = (givenLimits.call ?? givenLimits.turn) !== undefined
  }

  /** The AI SDK has offered its tools to the model, which has called one. */
  markStepRun(): void {
    if (this.readMoreVisibility === "unknown") this.readMoreVisibility = "hidden"
    this.warnIfRestIsUnreadable()
  }

  private warnIfRestIsUnreadable(): void {
    if (this.readMoreVisibility === "hidden" && this.cutTexts.size > 0)
      warnOnce(
        `a result was cut, but the model cannot read the rest: add "${Excerpt.toolName}" to activeTools, or raise resultLimits`
      )
  }

  /** The model will read the result of this call. The calls of a turn have the same messages. */
  expectResult({ messages, toolCallId }: ToolExecutionOptions<any>): void {
    let turnRoom = this.roomByTurn.get(messages)
    if (turnRoom === undefined) this.roomByTurn.set(messages, (turnRoom = new Room(this.limits)))
    turnRoom.expect(toolCallId)
    this.calls.set(toolCallId, { turnRoom })
  }

  /** The model reads this warning before the value of the call. */
  setCaveat(id: string, caveat: string): void {
    const call = this.calls.get(id)
    if (call !== undefined) call.caveat = caveat
  }

  /** The value of this call has come from the log, so it has lost its classes, such as `Date`. */
  markShared(id: string): void {
    const call = this.calls.get(id)
    if (call !== undefined) call.isShared = true
  }

  /** Cuts the message of an error to its share of the turn's limit. */
  shortenMessage(id: string, message: string): string {
    return String(this.fitToShare(id, message.length, (maxLength) => this.makeExcerpt(id, message, maxLength)))
  }

  /**
   * The value that stands for a failed call of a tool with a fixed form. The AI SDK would send an error as plain text,
   * without asking `toModelOutput`.
   */
  toFailureValue(
    form: ResultForm,
    { id, input }: { readonly id: string; readonly input: unknown },
    message: string
  ): unknown {
    const call = this.calls.get(id)
    if (call !== undefined) call.hasFailed = true
    return fitOrWarn(form, { type: "error-text", value: message }, input)
  }

  async toModelOutput(definition: OutputConverter, toolResult: ToolResult): Promise<ModelOutput> {
    const { toolCallId: id } = toolResult
    const { caveat, hasFailed = false, isShared = false } = this.calls.get(id) ?? {}
    // the message in such a value has already been cut to its share
    if (hasFailed) return toDefaultOutput(toolResult.output)
    const converted = await convertOutput(definition, toolResult, isShared)
    const output = caveat === undefined ? converted : prependMessage(converted, caveat)
    const form = findResultForm(definition)
    if (form === undefined) return this.shortenOutput(id, output)
    // A result that stays whole leaves its share to the others.
    if (!form.mayBeCut) this.fitToShare(id, 0, constVoid)
    return toDefaultOutput(fitOrWarn(form, form.mayBeCut ? this.shortenOutput(id, output) : output, toolResult.input))
  }

  private shortenOutput(id: string, output: ModelOutput): ModelOutput {
    if (output.type === "execution-denied") return output
    if (output.type === "content") {
      const text = output.value.flatMap((part) => (isText(part) ? [part.text] : [])).join("\n")
      const shortened = this.fitToShare(id, text.length, (maxLength) => this.makeExcerpt(id, text, maxLength))
      if (shortened === text) return output
      return {
        ...output,
        value: [textPart(String(shortened)), ...output.value.filter((part) => !isText(part))]
      }
    }
    const shortened = this.fitToShare(id, Excerpt.lengthOf(output.value), (maxLength) =>
      this.makeExcerpt(id, output.value, maxLength)
    )
    if (shortened === output.value) return output
    // JSON that is cut as a whole becomes text, but an error stays an error
    const isError = output.type.startsWith("error")
    const textType = isError ? "error-text" : "text"
    const jsonType = isError ? "error-json" : "json"
    return { ...output, type: typeof shortened === "string" ? textType : jsonType, value: shortened } as ModelOutput
  }

  /**
   * The tool that reads the rest of a cut result. `toModelOutput` does the reading, because only then is it known how
   * much fits.
   */
  readonly readMoreTool: Tool<TextPosition, TextPosition> = tool({
    description: readingOn.description,
    inputSchema: () => {
      this.readMoreVisibility = "offered"
      return jsonSchema<TextPosition>(readingOn.parameters as never)
    },
    execute: (position, options) => {
      this.expectResult(options)
      return position
    },
    toModelOutput: ({ output: { from, id }, toolCallId }) => {
      const text = this.cutTexts.get(id)
      if (text === undefined) return { type: "error-text", value: `no text has the id ${id}: make its call again` }
      const value = this.fitToShare(toolCallId, text.length - from, (maxLength) =>
        Excerpt.read(text, from, maxLength, id)
      )
      return { type: "text", value: String(value) }
    }
  })

  /** Some providers reuse call ids in every request, so a different text gets a numbered id. */
  private makeExcerpt(id: string, value: unknown, maxLength: number, idNumber = 1): unknown {
    const { texts, value: shortened } = Excerpt.make(value, maxLength, idNumber === 1 ? id : `${id}_${idNumber}`)
    const isIdTaken = Object.entries(texts).some(([id, text]) => (this.cutTexts.get(id) ?? text) !== text)
    if (isIdTaken) return this.makeExcerpt(id, value, maxLength, idNumber + 1)
    for (const [id, text] of Object.entries(texts)) this.cutTexts.set(id, text)
    this.warnIfRestIsUnreadable()
    return shortened
  }

  /**
   * Calls `cutTo` with the result's share of the characters that are left for its turn. Short results leave room for
   * later ones.
   */
  private fitToShare(id: string, length: number, cutTo: (maxLength: number) => unknown): unknown {
    if (this.readMoreVisibility === "hidden" && !this.hasOwnLimits) return cutTo(Infinity)
    const call = this.calls.get(id)
    // We do not know the call: another process ran it, and the application sends its messages again.
    if (call === undefined) return cutTo(this.limits.call)
    return cutTo(call.turnRoom.take(id, length))
  }
}

type ContentPart = Extract<ModelOutput, { readonly type: "content" }>["value"][number]

/** Some types of parts are deprecated, so we do not read `type` of the union itself. */
const isText = (part: ContentPart): part is Extract<ContentPart, { readonly type: "text" }> => "text" in part

const textPart = (text: string) => ({ type: "text", text }) as const

/**
 * Calls the tool's `toModelOutput`. A result with a bigint or a cycle must not fail the turn, even if that function
 * passes it on, or throws on it.
 */
const convertOutput = async (
  definition: OutputConverter,
  toolResult: ToolResult,
  isShared: boolean
): Promise<ModelOutput> => {
  if (definition.toModelOutput === undefined) return toDefaultOutput(toolResult.output)
  try {
    // We have stripped the objects of HTTP clients from the value. Give `toModelOutput` the lost fields back, as
    // properties that are not enumerable.
    const output = withHiddenFields(toolResult.output)
    const converted = await definition.toModelOutput({ ...toolResult, output })
    if (converted.type !== "json" && converted.type !== "error-json") return converted
    // Pass the value on only if it is JSON and we have added no hidden fields, which the message must not keep.
    const canPassUnchanged = output === toolResult.output && hasJson(converted.value)
    return canPassUnchanged ? converted : { ...converted, value: resultJson(converted.value) as never }
  } catch (error) {
    if (isShared) warnOnce(`toModelOutput cannot read a shared result, which is JSON: ${String(error)}`)
    else if (hasJson(toolResult.output)) throw error
    // Do not fall back to the value, which may hold fields that `toModelOutput` was meant to hide.
    return { type: "text", value: notShown(error) }
  }
}

/** The AI SDK owns the messages, so we cannot add one for a text that the form has no field for. */
const fitOrWarn = (form: ResultForm, output: ModelOutput, input: unknown): unknown => {
  const { leftover, value } = fitResult(form, output, input)
  if (leftover !== undefined)
    warnOnce(
      "the result of a provider's tool has no field for text, so the model cannot read a failure or a warning: handle it in onReport, or use createChats"
    )
  return value
}

/** The AI SDK shows a value like this if its tool does not say otherwise. */
const toDefaultOutput = (output: unknown): ModelOutput =>
  typeof output === "string" ? { type: "text", value: output } : { type: "json", value: resultJson(output) as never }

const prependMessage = (output: ModelOutput, message: string): ModelOutput => {
  switch (output.type) {
    case "text":
    case "error-text":
      return { ...output, value: `${message}\n${output.value}` }
    case "json":
    case "error-json":
      return { ...output, value: { message, value: output.value } }
    case "content":
      return { ...output, value: [textPart(message), ...output.value] }
    default:
      return output
  }
}
