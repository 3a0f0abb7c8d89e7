/**
 * The input and the output of `authorize`, as plain types.
 */
import type { ContractData, Json, Question } from "./formats.ts"

/**
 * A call of a plan.
 *
 * @since 0.4.0
 */
export interface PlannedCall {
  /** The name of the tool. Empty for an inline Effect without a name. */
  readonly tool: string
  /** The decoded parameters, after an approver's edit. */
  readonly params: unknown
  readonly contract: ContractData
}

/**
 * The call about which `authorize` decides.
 *
 * @since 0.4.0
 */
export interface CallToAuthorize<Message = { readonly role: string; readonly content: unknown }> extends PlannedCall {
  /** The calls inside which this one runs, innermost first, such as a sub-agent or a composite tool. */
  readonly around: ReadonlyArray<PlannedCall>
  /** The other calls of its plan. */
  readonly beside: ReadonlyArray<PlannedCall>
  /** Present if a person has said yes. */
  readonly approval: Question | undefined
  /** The conversation up to the answer that has made the call. Empty outside an agent. */
  readonly messages: ReadonlyArray<Message>
  /** In a chat: its owner, and their newest context. */
  readonly user: { readonly id: string | undefined; readonly context: Json | undefined } | undefined
}

/**
 * The answer of `authorize`. The model reads the `reason` of a denial, and the person that of a question.
 *
 * @since 0.4.0
 */
export type Authorization =
  | "allow"
  | "deny"
  | "ask"
  | {
      readonly decision: "allow" | "deny" | "ask"
      readonly reason?: string | undefined
      /** With `"ask"`: the owner of the chat cannot answer. */
      readonly approver?: "reviewer" | undefined
    }
