/**
 * Follows the calls of an answer while the model writes it. This is a forecast: only the whole answer says which calls run.
 */
import { ExactJson } from "@toolscope/core"
import * as Predicate from "effect/Predicate"
import type { Prompt, Response } from "../../effectAi.ts"
import { cut, idsIn, type ModelCall, storedCall } from "../answer.ts"
import type { Names } from "../names.ts"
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

export class StreamedCalls {
  /** In the order of the answer. */
  readonly calls: Array<IncomingCall> = []
  /** The calls that have not been delivered, by the provider's id. Calls with the same id follow each other. */
  private readonly writing = new Map<string, Array<Writing>>()
  /** Identifies the complete calls, because a provider may deliver one twice. */
  private readonly seen = new Set<string>()
  private readonly history: Prompt.Prompt
  private readonly names: Names
  private taken: Set<string> | undefined

  constructor(history: Prompt.Prompt, names: Names) {
    this.history = history
    this.names = names
  }

  /** Returns whether this part completes the parameters of a call. Only the calls that `isWanted` accepts are read. */
  add(part: Response.AnyPart, isWanted: (name: string) => boolean): boolean {
    if (part.type === "tool-params-start")
      this.writing.set(part.id, [...(this.writing.get(part.id) ?? []), { call: this.begin(part), text: "" }])
    const isOpen = ({ isProviders, name, whole }: IncomingCall) => whole === undefined && !isProviders && isWanted(name)
    if (part.type === "tool-params-delta") {
      const written = this.writing.get(part.id)?.at(-1)
      if (written === undefined || !isOpen(written.call)) return false
      written.text += part.delta
      return part.delta.includes("}") && this.complete(written.call, part.id, objectIn(written.text), false)
    }
    if (part.type !== "tool-call") return false
    const { call, text } = this.writing.get(part.id)?.shift() ?? { call: this.begin(part), text: "" }
    // a provider package may replace text that is no JSON by `{}`
    if (!isOpen(call) || text.trim() !== "") return false
    const { id, params } = part
    return typeof params === "string"
      ? this.complete(call, id, objectIn(params), false)
      : this.complete(call, id, params, true)
  }

  private complete(call: IncomingCall, given: string, written: unknown, wasParsed: boolean): boolean {
    if (!Predicate.isObject(written)) return false
    const params = cut(written)
    const delivered = ExactJson.stringify([given, call.name, params])
    if (given !== "" && this.seen.has(delivered)) return false
    this.seen.add(delivered)
    call.whole = storedCall({ ...call, params }, wasParsed)
    return true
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
