/**
 * Follows the calls of an answer while the model writes it. This is a forecast: only the whole answer says which calls run.
 */
import { ExactJson } from "@toolscope/core"
import * as Predicate from "effect/Predicate"
import type { Prompt, Response } from "../effectAi.ts"
import { cut, idsIn, type ModelCall, storedCall } from "./answer.ts"
import type { Names } from "./names.ts"
import { freeId } from "./readCalls.ts"

export interface IncomingCall {
  /** The id that the call will have in the conversation. */
  readonly id: string
  readonly name: string
  /** Whether the provider runs the call itself. */
  readonly isProviders: boolean
  /** Absent until the parameters are complete. */
  whole?: ModelCall
}

interface Writing {
  readonly call: IncomingCall
  text: string
}

export class Incoming {
  /** In the order of the answer. */
  readonly calls: Array<IncomingCall> = []
  /** The calls that have not been delivered, by the provider's id. */
  private readonly writing = new Map<string, Writing>()
  private readonly history: Prompt.Prompt
  private readonly names: Names
  private taken: Set<string> | undefined

  constructor(history: Prompt.Prompt, names: Names) {
    this.history = history
    this.names = names
  }

  /** Returns whether this part completes the parameters of a call. Only the calls that `isWanted` accepts are read. */
  add(part: Response.AnyPart, isWanted: (name: string) => boolean): boolean {
    if (part.type === "tool-params-start") this.writing.set(part.id, { call: this.begin(part), text: "" })
    if (part.type !== "tool-params-delta" && part.type !== "tool-call") return false
    const written = this.writing.get(part.id)
    const call = written?.call ?? (part.type === "tool-call" ? this.begin(part) : undefined)
    if (part.type === "tool-call") this.writing.delete(part.id)
    if (call === undefined || call.whole !== undefined || call.isProviders || !isWanted(call.name)) return false
    if (part.type === "tool-params-delta") {
      written!.text += part.delta
      return part.delta.includes("}") && complete(call, objectIn(written!.text), false)
    }
    // a provider package may replace text that is no JSON by `{}`
    if (written !== undefined && written.text.trim() !== "") return false
    return typeof part.params === "string"
      ? complete(call, objectIn(part.params), false)
      : complete(call, part.params, true)
  }

  private begin(part: Pick<Response.ToolParamsStartPart, "id" | "name" | "providerExecuted">): IncomingCall {
    const { originals } = this.names
    const isProviders = part.providerExecuted
    const id = isProviders ? part.id : freeId(part.id, (this.taken ??= new Set(idsIn(this.history))))
    const call = { id, name: originals.get(part.name) ?? part.name, isProviders }
    this.calls.push(call)
    return call
  }
}

const objectIn = (text: string): unknown => {
  try {
    return ExactJson.parse(text)
  } catch {
    return undefined
  }
}

const complete = (call: IncomingCall, params: unknown, wasParsed: boolean): boolean => {
  if (Predicate.isObject(params)) call.whole = storedCall({ ...call, params: cut(params) }, wasParsed)
  return call.whole !== undefined
}
