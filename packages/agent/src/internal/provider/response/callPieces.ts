/**
 * `CallPieces` gives each call of one streamed chat completion an `index` of its own. Gemini sends none, and some servers send 0
 * for every call, so `@effect/ai-openai-compat` would join them.
 *
 * - **Only what would break.** A piece begins another call only if it names a tool after the call at its index was complete.
 * - **No call twice.** Servers also repeat a call, with or without its id. So a call that we split off is buffered until it is
 *   complete, and dropped if it equals an earlier one.
 *
 * A piece is one element of `tool_calls` in a delta of the stream.
 */
import * as ExactJson from "@toolscope/core/internal/shared/exactJson"
import { withSortedKeys } from "@toolscope/core/internal/shared/data"
import * as Result from "effect/Result"

export interface Piece {
  readonly index?: number | null
  readonly id?: string | null
  readonly function?: { readonly name?: string | null; readonly arguments?: string | null }
  readonly extra_content?: object | null | undefined
}

interface Call {
  readonly serverIndex: number
  /** The index that we pass on. */
  index: number
  /** The call that it was split from. */
  readonly splitFrom: Call | undefined
  id: string
  name: string
  argumentsText: string
  extraContent: Piece["extra_content"]
  isBuffered: boolean
}

const isBlank = ({ argumentsText: text }: Call): boolean => text.trim() === ""

/** The arguments as canonical JSON. Returns `undefined` while they are incomplete. */
const canonicalArgumentsOf = ({ argumentsText: text }: Call): string | undefined =>
  text.trimEnd().endsWith("}")
    ? Result.getOrUndefined(Result.try(() => ExactJson.stringify(withSortedKeys(ExactJson.parse(text)))))
    : undefined

const deduplicationKeyOf = (call: Call): string =>
  `${call.name} ${isBlank(call) ? "{}" : (canonicalArgumentsOf(call) ?? call.argumentsText)}`

/**
 * Whether a piece with this id and name begins another call: it names a tool, and `call` is complete ("Only what would
 * break"). A call without parameters may have no text at all, and then the name and the id must both differ.
 */
const beginsAnotherCall = (call: Call, id: string, name: string): boolean => {
  if (name === "" || call.name === "") return false
  const isOtherTool = name !== call.name && id !== "" && id !== call.id
  return isBlank(call) ? isOtherTool : canonicalArgumentsOf(call) !== undefined
}

/** Whether `call` may continue `previous`: a last piece that repeats the name, or a second version of the arguments. */
const mayContinue = (previous: Call, call: Call): boolean => {
  if (call.name !== previous.name) return false
  if (isBlank(call)) return true
  return call.id === ""
    ? [previous, call].some((version) => canonicalArgumentsOf(version) === "{}")
    : call.id === previous.id
}

export class CallPieces {
  private readonly calls: Array<Call> = []

  get first(): Readonly<Pick<Call, "index" | "extraContent">> | undefined {
    return this.calls[0]
  }

  /** Whether the arguments of every call have reached their closing brace. */
  get areComplete(): boolean {
    return this.calls.every((call) => canonicalArgumentsOf(call) !== undefined)
  }

  /** Returns the pieces to pass on in place of this one. */
  add(piece: Piece, positionInChunk: number): ReadonlyArray<Piece> {
    const id = piece.id ?? ""
    const name = piece.function?.name ?? ""
    const call = this.findOrAddCall(piece.index ?? positionInChunk, id, name)
    if (call.isBuffered && isBlank(call) && id !== "") call.id = id
    call.name ||= name
    call.argumentsText += piece.function?.arguments ?? ""
    call.extraContent = piece.extra_content ?? call.extraContent
    if (!call.isBuffered) return [{ ...piece, index: call.index }]
    return canonicalArgumentsOf(call) === undefined ? [] : this.flushCall(call)
  }

  /** Returns the calls that are still buffered at the end of the response. */
  end(): ReadonlyArray<Piece> {
    return this.calls.filter(({ isBuffered }) => isBuffered).flatMap((call) => this.flushCall(call))
  }

  private findOrAddCall(serverIndex: number, id: string, name: string): Call {
    const callsAtIndex = this.calls.filter((call) => call.serverIndex === serverIndex)
    const previous = callsAtIndex.findLast((call) => id !== "" && call.id === id) ?? callsAtIndex.at(-1)
    if (previous !== undefined && !beginsAnotherCall(previous, id, name)) return previous
    const isTaken = this.calls.some(({ index }) => index === serverIndex)
    const index = isTaken ? Math.max(...this.calls.map(({ index }) => index)) + 1 : serverIndex
    const call = {
      serverIndex,
      index,
      splitFrom: previous,
      id,
      name,
      argumentsText: "",
      extraContent: undefined,
      isBuffered: this.mayBeDuplicate(previous)
    }
    this.calls.push(call)
    return call
  }

  /** After a real split, the server's indexes mean nothing, so any call may be a copy. */
  private mayBeDuplicate(previous: Call | undefined): boolean {
    return previous !== undefined || this.calls.some((call) => call.splitFrom !== undefined && !isBlank(call))
  }

  /** Passes a buffered call on. If it equals an earlier call, only its `extra_content` goes to that one ("No call twice"). */
  private flushCall(call: Call): ReadonlyArray<Piece> {
    const { splitFrom: previous, extraContent: extra_content, id, name, argumentsText: text } = call
    const key = deduplicationKeyOf(call)
    const original = this.calls.find(
      (other) => !other.isBuffered && other.name === name && deduplicationKeyOf(other) === key
    )
    call.isBuffered = false
    if (original !== undefined) {
      call.index = original.index
      return [{ index: call.index, extra_content }]
    }
    // Under the same index, the package concatenates the two. Two versions of the arguments are then invalid JSON, so
    // neither runs.
    if (previous !== undefined && mayContinue(previous, call)) call.index = previous.index
    return [{ index: call.index, id: id || null, function: { name, arguments: text }, extra_content }]
  }
}
