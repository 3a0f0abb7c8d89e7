/**
 * Follows the calls of an answer while the model writes it. This is a forecast: only the whole answer says which calls run.
 */
import * as ExactJson from "@toolscope/core/internal/shared/exactJson"
import * as Predicate from "effect/Predicate"
import type { Prompt, Response } from "../../effectAi.ts"
import { limitDepth, listCallIds, type ModelCall, toStoredCall } from "../answer.ts"
import type { ToolNames } from "../names.ts"
import { claimCallId } from "./readCalls.ts"

export interface IncomingCall {
  /** The id that the call will have in the conversation. */
  readonly id: string
  readonly name: string
  /** Whether the provider runs the call itself. */
  readonly isProviderExecuted: boolean
  /** Absent until the parameters are complete. */
  completeCall?: ModelCall
}

interface PartialCall {
  readonly call: IncomingCall
  text: string
}

export class StreamedCalls {
  /** In the order of the answer. */
  readonly calls: Array<IncomingCall> = []
  /** The calls that have not been delivered, by the provider's id. Calls with the same id follow each other. */
  private readonly partialCalls = new Map<string, Array<PartialCall>>()
  /** Identifies the complete calls, because a provider may deliver one twice. */
  private readonly seenDeliveries = new Set<string>()
  private readonly history: Prompt.Prompt
  private readonly names: ToolNames
  private takenIds: Set<string> | undefined

  constructor(history: Prompt.Prompt, names: ToolNames) {
    this.history = history
    this.names = names
  }

  /** Returns whether this part completes the parameters of a call. Only the calls that `isWanted` accepts are read. */
  add(part: Response.AnyPart, isWanted: (name: string) => boolean): boolean {
    if (part.type === "tool-params-start")
      this.partialCalls.set(part.id, [
        ...(this.partialCalls.get(part.id) ?? []),
        { call: this.beginCall(part), text: "" }
      ])
    const needsParams = ({ isProviderExecuted, name, completeCall }: IncomingCall) =>
      completeCall === undefined && !isProviderExecuted && isWanted(name)
    if (part.type === "tool-params-delta") {
      const partial = this.partialCalls.get(part.id)?.at(-1)
      if (partial === undefined || !needsParams(partial.call)) return false
      partial.text += part.delta
      return (
        part.delta.includes("}") &&
        this.completeCall(partial.call, part.id, tryParseJson(partial.text), /* wasParsed */ false)
      )
    }
    if (part.type !== "tool-call") return false
    const { call, text } = this.partialCalls.get(part.id)?.shift() ?? { call: this.beginCall(part), text: "" }
    // If text was streamed and did not complete the call, it is not JSON. Ignore `params` then, because a provider
    // package may have replaced it by `{}`.
    if (!needsParams(call) || text.trim() !== "") return false
    const { id, params } = part
    return typeof params === "string"
      ? this.completeCall(call, id, tryParseJson(params), /* wasParsed */ false)
      : this.completeCall(call, id, params, /* wasParsed */ true)
  }

  private completeCall(call: IncomingCall, providerId: string, rawParams: unknown, wasParsed: boolean): boolean {
    if (!Predicate.isObject(rawParams)) return false
    const params = limitDepth(rawParams)
    const deliveryKey = ExactJson.stringify([providerId, call.name, params])
    if (providerId !== "" && this.seenDeliveries.has(deliveryKey)) return false
    this.seenDeliveries.add(deliveryKey)
    call.completeCall = toStoredCall({ ...call, params }, wasParsed)
    return true
  }

  private beginCall(part: Pick<Response.ToolParamsStartPart, "id" | "name" | "providerExecuted">): IncomingCall {
    const { originals } = this.names
    const isProviderExecuted = part.providerExecuted
    const id = isProviderExecuted
      ? part.id
      : claimCallId(part.id, (this.takenIds ??= new Set(listCallIds(this.history))))
    const call = { id, name: originals.get(part.name) ?? part.name, isProviderExecuted }
    this.calls.push(call)
    return call
  }
}

const tryParseJson = (text: string): unknown => {
  try {
    return ExactJson.parse(text)
  } catch {
    return undefined
  }
}
