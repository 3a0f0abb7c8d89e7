/**
 * Prepares results for the model. Your program gets the values themselves.
 *
 * The model never reads more than `resultLimits`, and gets a tool for the rest. If a call was stopped and answered all the same, the model reads
 * both.
 *
 * The AI SDK shows no tool its `activeTools`, but asks for the lazy schema of each tool that it offers. If it has run a step without ever asking
 * for ours, the model cannot read on, so the default limits cut nothing.
 */
import {
  hasJson,
  notShown,
  readingOn,
  resultJson,
  Room,
  warnOnce,
  withHiddenFields
} from "@toolscope/adapter/internal/shared/portable"
import { Excerpt } from "@toolscope/promise"
import { jsonSchema, type Tool, tool, type ToolExecutionOptions, type ToolSet } from "ai"

type Given = { readonly toolCallId: string; readonly input: any; readonly output: any }
type Output = Awaited<ReturnType<NonNullable<ToolSet[string]["toModelOutput"]>>>

/** The parts of a tool that say what the model reads. */
interface Shows {
  readonly toModelOutput?: (given: any) => Output | PromiseLike<Output>
}

/** A place in a text, from which the model reads on. */
interface Place {
  readonly id: string
  readonly from: number
}

export class Reading {
  private readonly limits: Excerpt.Limits
  private readonly turns = new WeakMap<object, Room>()
  private readonly calls = new Map<string, { readonly turn: Room; caveat?: string; isShared?: true }>()
  /** The texts that the model has read only in part. */
  private readonly texts = new Map<string, string>()

  private readonly hasOwnLimits: boolean
  private readMoreIs: "unknown" | "offered" | "hidden" = "unknown"

  constructor(given: Partial<Excerpt.Limits>) {
    const { call = Excerpt.defaultLimits.call, turn = Excerpt.defaultLimits.turn } = given
    this.limits = { call, turn }
    this.hasOwnLimits = (given.call ?? given.turn) !== undefined
  }

  /** The AI SDK has offered its tools to the model, which has called one. */
  noteStep(): void {
    if (this.readMoreIs === "unknown") this.readMoreIs = "hidden"
    this.warnOfLoss()
  }

  private warnOfLoss(): void {
    if (this.readMoreIs === "hidden" && this.texts.size > 0)
      warnOnce(
        `a result was cut, but the model cannot read the rest: add "${Excerpt.toolName}" to activeTools, or raise resultLimits`
      )
  }

  /** The model will read the result of this call. The calls of a turn have the same messages. */
  expect({ messages, toolCallId }: ToolExecutionOptions<any>): void {
    let turn = this.turns.get(messages)
    if (turn === undefined) this.turns.set(messages, (turn = new Room(this.limits)))
    turn.expect(toolCallId)
    this.calls.set(toolCallId, { turn })
  }

  /** The model reads this warning before the value of the call. */
  warn(id: string, caveat: string): void {
    const call = this.calls.get(id)
    if (call !== undefined) call.caveat = caveat
  }

  /** The value of this call has come from the log, so it has lost its classes, such as `Date`. */
  noteShared(id: string): void {
    const call = this.calls.get(id)
    if (call !== undefined) call.isShared = true
  }

  /** The message of an error. */
  messageOf(id: string, message: string): string {
    return String(this.shorten(id, message.length, (room) => this.excerpt(id, message, room)))
  }

  async outputOf(definition: Shows, given: Given): Promise<Output> {
    const { toolCallId: id } = given
    const { caveat, isShared = false } = this.calls.get(id) ?? {}
    const shown = await shownBy(definition, given, isShared)
    const output = caveat === undefined ? shown : withMessage(shown, caveat)
    if (output.type === "execution-denied") return output
    if (output.type === "content") {
      const text = output.value.flatMap((part) => (isText(part) ? [part.text] : [])).join("\n")
      const short = this.shorten(id, text.length, (room) => this.excerpt(id, text, room))
      if (short === text) return output
      return {
        ...output,
        value: [textPart(String(short)), ...output.value.filter((part) => !isText(part))]
      }
    }
    const short = this.shorten(id, Excerpt.lengthOf(output.value), (room) => this.excerpt(id, output.value, room))
    if (short === output.value) return output
    // JSON that is cut as a whole becomes text, but an error stays an error
    const [text, json] = output.type.startsWith("error") ? ["error-text", "error-json"] : ["text", "json"]
    return { ...output, type: typeof short === "string" ? text : json, value: short } as Output
  }

  /** The tool for the rest. How much fits is known when the turn has ended. */
  readonly readMore: Tool<Place, Place> = tool({
    description: readingOn.description,
    inputSchema: () => {
      this.readMoreIs = "offered"
      return jsonSchema<Place>(readingOn.parameters as never)
    },
    execute: (place, options) => {
      this.expect(options)
      return place
    },
    toModelOutput: ({ output: { from, id }, toolCallId }) => {
      const text = this.texts.get(id)
      if (text === undefined) return { type: "error-text", value: `no text has the id ${id}: make its call again` }
      const value = this.shorten(toolCallId, text.length - from, (room) => Excerpt.read(text, from, room, id))
      return { type: "text", value: String(value) }
    }
  })

  /** Some providers reuse call ids in every request, so a different text gets a numbered id. */
  private excerpt(id: string, value: unknown, room: number, number = 1): unknown {
    const { texts, value: short } = Excerpt.make(value, room, number === 1 ? id : `${id}_${number}`)
    const isTaken = Object.entries(texts).some(([id, text]) => (this.texts.get(id) ?? text) !== text)
    if (isTaken) return this.excerpt(id, value, room, number + 1)
    for (const [id, text] of Object.entries(texts)) this.texts.set(id, text)
    this.warnOfLoss()
    return short
  }

  /** Gives a result its share of what is left for its turn. Short results leave room for later ones. */
  private shorten(id: string, length: number, make: (room: number) => unknown): unknown {
    if (this.readMoreIs === "hidden" && !this.hasOwnLimits) return make(Infinity)
    const call = this.calls.get(id)
    // another process ran it, and the application sends its messages again
    if (call === undefined) return make(this.limits.call)
    return make(call.turn.take(id, length))
  }
}

type Part = Extract<Output, { readonly type: "content" }>["value"][number]

/** Some types of parts are deprecated, so we do not read `type` of the union itself. */
const isText = (part: Part): part is Extract<Part, { readonly type: "text" }> => "text" in part

const textPart = (text: string) => ({ type: "text", text }) as const

/** A result with a bigint or a cycle must not fail the turn, even if `toModelOutput` passes it on, or cannot write it. */
const shownBy = async (definition: Shows, given: Given, isShared: boolean): Promise<Output> => {
  if (definition.toModelOutput === undefined) return usual(given.output)
  try {
    const output = withHiddenFields(given.output)
    const shown = await definition.toModelOutput({ ...given, output })
    if (shown.type !== "json" && shown.type !== "error-json") return shown
    // the message must not keep the hidden fields
    const mayPass = output === given.output && hasJson(shown.value)
    return mayPass ? shown : { ...shown, value: resultJson(shown.value) as never }
  } catch (error) {
    if (isShared) warnOnce(`toModelOutput cannot read a shared result, which is JSON: ${String(error)}`)
    else if (hasJson(given.output)) throw error
    // the value may hold fields that `toModelOutput` was meant to hide
    return { type: "text", value: notShown(error) }
  }
}

/** The AI SDK shows a value like this if its tool does not say otherwise. */
const usual = (output: unknown): Output =>
  typeof output === "string" ? { type: "text", value: output } : { type: "json", value: resultJson(output) as never }

const withMessage = (output: Output, message: string): Output => {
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
