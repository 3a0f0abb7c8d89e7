/**
 * `CallPieces` gives each call of one streamed chat completion an `index` of its own. Gemini sends none, and some servers send 0
 * for every call, so `@effect/ai-openai-compat` would join them.
 *
 * - **Only what would break.** A piece begins another call only if it names a tool after the call in its place was complete.
 * - **No call twice.** Servers also repeat a call, with or without its id. So a call that we split off is held until it is
 *   complete, and dropped if it equals an earlier one.
 */
import { ExactJson } from "@toolscope/core"
import { canonical } from "@toolscope/core/internal/shared/data"
import * as Result from "effect/Result"

export interface Piece {
  readonly index?: number | null
  readonly id?: string | null
  readonly function?: { readonly name?: string | null; readonly arguments?: string | null }
  readonly extra_content?: object | null | undefined
}

interface Call {
  /** The index that the server gave it, and the one that we give it. */
  readonly place: number
  index: number
  /** The call that it was split from. */
  readonly before: Call | undefined
  id: string
  name: string
  text: string
  extra: Piece["extra_content"]
  isHeld: boolean
}

const isBlank = ({ text }: Call): boolean => text.trim() === ""

/** The arguments in one spelling. Returns `undefined` while they are incomplete. */
const argumentsOf = ({ text }: Call): string | undefined =>
  text.trimEnd().endsWith("}")
    ? Result.getOrUndefined(Result.try(() => ExactJson.stringify(canonical(ExactJson.parse(text)))))
    : undefined

const meaningOf = (call: Call): string => `${call.name} ${isBlank(call) ? "{}" : (argumentsOf(call) ?? call.text)}`

/** See "Only what would break". A call without parameters may have no text at all. */
const beginsAnother = (call: Call, id: string, name: string): boolean => {
  if (name === "" || call.name === "") return false
  const isOtherTool = name !== call.name && id !== "" && id !== call.id
  return isBlank(call) ? isOtherTool : argumentsOf(call) !== undefined
}

/** Whether `call` may be more of `before`: a last piece that repeats the name, or a second version of the arguments. */
const mayContinue = (before: Call, call: Call): boolean => {
  if (call.name !== before.name) return false
  if (isBlank(call)) return true
  return call.id === "" ? [before, call].some((one) => argumentsOf(one) === "{}") : call.id === before.id
}

export class CallPieces {
  private readonly calls: Array<Call> = []

  get first(): Readonly<Pick<Call, "index" | "extra">> | undefined {
    return this.calls[0]
  }

  /** Whether the arguments of every call have reached their closing brace. */
  get areComplete(): boolean {
    return this.calls.every((call) => argumentsOf(call) !== undefined)
  }

  /** Returns the pieces to pass on in place of this one. */
  add(piece: Piece, inChunk: number): ReadonlyArray<Piece> {
    const id = piece.id ?? ""
    const name = piece.function?.name ?? ""
    const call = this.findCall(piece.index ?? inChunk, id, name)
    if (call.isHeld && isBlank(call) && id !== "") call.id = id
    call.name ||= name
    call.text += piece.function?.arguments ?? ""
    call.extra = piece.extra_content ?? call.extra
    if (!call.isHeld) return [{ ...piece, index: call.index }]
    return argumentsOf(call) === undefined ? [] : this.release(call)
  }

  /** Returns the calls that are still held at the end of the response. */
  end(): ReadonlyArray<Piece> {
    return this.calls.filter(({ isHeld }) => isHeld).flatMap((call) => this.release(call))
  }

  private findCall(place: number, id: string, name: string): Call {
    const here = this.calls.filter((call) => call.place === place)
    const before = here.findLast((call) => id !== "" && call.id === id) ?? here.at(-1)
    if (before !== undefined && !beginsAnother(before, id, name)) return before
    const isTaken = this.calls.some(({ index }) => index === place)
    const index = isTaken ? Math.max(...this.calls.map(({ index }) => index)) + 1 : place
    const call = { place, index, before, id, name, text: "", extra: undefined, isHeld: this.isSuspect(before) }
    this.calls.push(call)
    return call
  }

  /** After a real split, the server's places mean nothing, so any call may be a copy. */
  private isSuspect(before: Call | undefined): boolean {
    return before !== undefined || this.calls.some((call) => call.before !== undefined && !isBlank(call))
  }

  /** See "No call twice". */
  private release(call: Call): ReadonlyArray<Piece> {
    const { before, extra: extra_content, id, name, text } = call
    const meaning = meaningOf(call)
    const original = this.calls.find((other) => !other.isHeld && other.name === name && meaningOf(other) === meaning)
    call.isHeld = false
    if (original !== undefined) {
      call.index = original.index
      return [{ index: call.index, extra_content }]
    }
    // two versions that are joined are no JSON, so neither runs
    if (before !== undefined && mayContinue(before, call)) call.index = before.index
    return [{ index: call.index, id: id || null, function: { name, arguments: text }, extra_content }]
  }
}
