/**
 * Reads the calls of an application's history, each with its approval and its result. Pure.
 */
import { canonical, sha256 } from "@toolscope/core/internal/shared/data"
import * as Formatter from "effect/Formatter"
import type { Prompt } from "../../effectAi.ts"
import type { Noted } from "../readCalls.ts"

/** A part, and the index of its message. */
interface Placed<Part> {
  readonly part: Part
  readonly at: number
}

export interface Listed {
  readonly call: Omit<Noted, "options">
  readonly at: number
  /** Some providers number their calls anew in each response. This counts the earlier messages that use its id. */
  readonly reuses: number
  isAsked?: true
  decision?: Placed<Prompt.ToolApprovalResponsePart>
  result?: Placed<Prompt.ToolResultPart>
}

/** Memos store this key, so it must stay. The application's database may reorder the keys of the parameters. */
export const keyOf = ({ call: { id, name, params }, reuses }: Pick<Listed, "call" | "reuses">): string =>
  sha256(Formatter.formatJson([id, name, canonical(params), reuses])).slice(0, 32)

/** A result or an approval belongs to the last message with a call of its id. Leaves out the provider's own calls. */
export const listCalls = ({ content }: Prompt.Prompt): ReadonlyArray<Listed> => {
  const all: Array<Listed> = []
  const byId = new Map<string, ReadonlyArray<Listed>>()
  const byApproval = new Map<string, Listed>()
  const read = (part: Prompt.Part, at: number): void => {
    if (part.type === "tool-call" && !part.providerExecuted) {
      const earlier = byId.get(part.id) ?? []
      const twins = earlier.filter((one) => one.at === at)
      const listed = { call: part, at, reuses: twins[0]?.reuses ?? (earlier[0]?.reuses ?? -1) + 1 }
      byId.set(part.id, [...twins, listed])
      all.push(listed)
    } else if (part.type === "tool-result") {
      const open = byId.get(part.id)?.filter(({ result }) => result === undefined) ?? []
      const answered = open.find(({ call }) => call.name === part.name) ?? open[0]
      if (answered !== undefined) answered.result = { part, at }
    } else if (part.type === "tool-approval-request") {
      const asked = byId.get(part.toolCallId)?.at(-1)
      if (asked === undefined) return
      asked.isAsked = true
      byApproval.set(part.approvalId, asked)
    } else if (part.type === "tool-approval-response") {
      const decided = byApproval.get(part.approvalId)
      // `effect/ai` runs a call for any yes, also beside a no
      const keepsYes = decided?.decision?.part.approved === true && !part.approved
      if (decided !== undefined && !keepsYes) decided.decision = { part, at }
    }
  }
  for (const [at, message] of content.entries())
    if (message.role !== "system") for (const part of message.content) read(part, at)
  return all
}

export const isOpen = ({ result }: Listed): boolean => result === undefined

export const countAfter = ({ content }: Prompt.Prompt, at: number, role: "user" | "assistant"): number =>
  content.slice(at + 1).filter((message) => message.role === role).length
