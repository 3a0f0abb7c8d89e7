/**
 * Keeps the calls of one response as the model wrote them. The SDK parses their input, which rounds long integers and applies the
 * schema's transforms, and the agent must read the text itself.
 *
 * A provider's call id may be a mere counter, so we replace it by one that is unique among all chats. The `tracker`
 * holds the state of the reply.
 */
import { policyParameterName, updateSentUsage } from "@toolscope/agent/internal/shared/chats"
import type { ToolCallRepairFunction, ToolSet } from "ai"
import { makeUniqueId } from "./callIds.ts"
import type { ReplyTracker } from "./replyTracker.ts"
import type { Model } from "./offer.ts"

export type ProviderPart = Awaited<ReturnType<Model["doStream"]>>["stream"] extends ReadableStream<infer P> ? P : never
type RawCall = Extract<ProviderPart, { readonly type: "tool-call" }>

/**
 * Removes the parameter with which the model declares a call essential or advisory. A strict schema of the application
 * would refuse it.
 */
const withoutPolicyParameter = (input: string): string =>
  input.replace(
    new RegExp(
      `"${policyParameterName}"\\s*:\\s*("\\w*"|null)\\s*,|,?\\s*"${policyParameterName}"\\s*:\\s*("\\w*"|null)`
    ),
    ""
  )

export class RawCalls {
  /** The usage as the provider has sent it. */
  usage: object | undefined
  private readonly tracker: ReplyTracker
  private readonly model: Model
  private readonly calls: Array<RawCall> = []
  /** The ids that our calls have in the chat, by the provider's. */
  private readonly uniqueIdByProviderId = new Map<string, string>()

  constructor(tracker: ReplyTracker, model: Model) {
    this.tracker = tracker
    this.model = model
  }

  private assignCallId(providerId: string, tool: string): string {
    const { generation, turn } = this.tracker
    // Keep the ids of our scripted model, because the reports of a fault injection test name its calls by them.
    const id =
      this.model.provider === "toolscope" ? providerId : makeUniqueId(providerId, generation.chat.chatId, turn.number)
    this.uniqueIdByProviderId.set(providerId, id)
    turn.toolNameByCallId.set(id, tool)
    return id
  }

  /** Records a part of the provider's stream, and returns it as the SDK should see it, or `undefined` to drop it. */
  recordPart(part: ProviderPart): ProviderPart | undefined {
    this.usage = updateSentUsage(this.model, part, this.usage)
    switch (part.type) {
      case "raw":
        return this.tracker.service.options.include?.rawChunks === true ? part : undefined
      case "tool-input-start": {
        // xAI sets `providerExecuted` only at the end of a call that it runs, so fall back to the tool's definition.
        const definition = this.tracker.service.sdkTools.get(part.toolName)
        const isRunByProvider =
          part.providerExecuted ?? (definition?.type === "provider" && definition.isProviderExecuted)
        return isRunByProvider
          ? { ...part, providerExecuted: true }
          : { ...part, id: this.assignCallId(part.id, part.toolName) }
      }
      case "tool-input-delta":
      case "tool-input-end":
        return { ...part, id: this.uniqueIdByProviderId.get(part.id) ?? part.id }
      case "tool-result":
      case "tool-approval-request":
        return { ...part, toolCallId: this.uniqueIdByProviderId.get(part.toolCallId) ?? part.toolCallId }
      case "tool-call": {
        if (part.providerExecuted === true)
          return { ...part, toolCallId: this.uniqueIdByProviderId.get(part.toolCallId) ?? part.toolCallId }
        const call = { ...part, toolCallId: this.assignCallId(part.toolCallId, part.toolName) }
        this.calls.push(call)
        return { ...call, input: withoutPolicyParameter(call.input) }
      }
      default:
        return part
    }
  }

  /** Wraps `repairToolCall`, so that a repair also changes the recorded call. */
  wrapRepair(repair: ToolCallRepairFunction<ToolSet>): ToolCallRepairFunction<ToolSet> {
    return async (broken) => {
      const { toolCallId } = broken.toolCall
      const repaired = await repair(broken)
      const call = this.calls.find((recorded) => recorded.toolCallId === toolCallId)
      return repaired && Object.assign(call ?? {}, repaired, { toolCallId })
    }
  }

  /** Removes and returns the first recorded call with this id. Several calls may have the same id. */
  take(id: string): RawCall | undefined {
    const index = this.calls.findIndex(({ toolCallId }) => toolCallId === id)
    return index < 0 ? undefined : this.calls.splice(index, 1)[0]
  }
}
