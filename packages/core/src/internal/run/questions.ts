/**
 * Pure rules for the state of a question, and for which calls need an approval. Readers of the log use them too.
 */
import type { Json } from "effect/Schema"
import * as Contract from "../../Contract.ts"
import type { Question } from "../../Question.ts"
import { AlreadyAnswered, type Reason, Withdrawn } from "../../QuestionError.ts"
import type { Approval } from "../../Tool.ts"
import { shownOf } from "../data/codec.ts"
import { defined, describeError } from "../data/json.ts"
import { atOnce } from "../plan/limits.ts"
import type { CallSpec } from "../plan/node.ts"
import type { Reply } from "./event.ts"

export const withReply = (question: Question, reply: Reply): Question => {
  const replied = { ...question, ...defined({ by: reply.by }) }
  if (reply._tag === "answer") return { ...replied, state: "answered", answer: shownOf(reply) as Json }
  const { expired, reason } = reply
  return { ...replied, state: expired ? "expired" : "denied", ...defined({ reason }) }
}

export const withdrawn = (question: Question, reason: string): Question => ({ ...question, state: "withdrawn", reason })

/** Why a question accepts no reply, or `undefined` if it is open. With `now`, an overdue question counts as expired. */
export const whyClosed = (
  { by, expiresAt = Infinity, id, reason, state }: Question,
  now = -Infinity
): Reason | undefined => {
  switch (state === "open" && expiresAt <= now ? "expired" : state) {
    case "open":
      return undefined
    case "answered":
    case "denied":
      return new AlreadyAnswered({ id, ...defined({ by }) })
    case "expired":
      return new Withdrawn({ id, why: "it expired" })
    case "withdrawn":
      return new Withdrawn({ id, why: reason ?? "its handler has ended" })
  }
}

/** The index of a question in its attempt. */
export const ordinalOf = (id: string): number => Number(id.slice(id.lastIndexOf("?") + 1))

// ---- approvals

/** The approval prompt for a call, if its tool or the fan-out requires one. */
export const approvalOf = (spec: CallSpec, ofFanout: Approval<never> | undefined): string | undefined => {
  const { contract, node, tool } = spec
  if (node.options.isStep === true) return undefined
  const asked = `Allow ${tool.name === "" ? "an inline Effect" : tool.name} to run? (${contract.effect})`
  try {
    // the rule of a fan-out applies to the calls inside a tool made of tools
    return requires(tool.approval, spec) || (tool.tools === undefined && requires(ofFanout, spec)) ? asked : undefined
  } catch (error) {
    // a rule that throws allows nothing: ask a person, and say why
    return `${asked} The approval rule failed: ${describeError(error)}`
  }
}

const requires = (rule: Approval<never> | undefined, { contract, params }: CallSpec): boolean => {
  switch (rule) {
    case undefined:
    case "never":
      return false
    case "always":
      return true
    case "byContract":
      return contract.effect !== "none" && !Contract.canUndo(contract)
    default:
      return atOnce(rule(params as never, contract))
  }
}
