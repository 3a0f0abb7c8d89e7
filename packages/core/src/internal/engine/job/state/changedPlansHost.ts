/** The engine's view of a deploy that has changed the plans of a `Program`. `job/replay/changedPlans.ts` has the rules. */
import type { Json } from "effect/Schema"
import type { PastRunEvents } from "../../../log/encode.ts"
import type { CompiledPlan, Node } from "../../../plan/node.ts"

export type AdaptedPlan =
  /** The run continues with the plan as it is. */
  | { readonly _tag: "Fits" }
  /** The run continues with this plan, if that is the stored one. It lacks the optional calls under `skippedKeys`. */
  | { readonly _tag: "Replaced"; readonly node: Node; readonly skippedKeys: ReadonlyArray<string> }
  /** Recovery describes the difference. */
  | { readonly _tag: "Differs" }
  | { readonly _tag: "Refused"; readonly why: string }

export interface ChangedPlansHost {
  readonly keepsStoredWords: boolean
  /** Compares the plan of a stored run with the one in its log. */
  adapt(plan: Node, compiled: CompiledPlan, storedPlan: Json, eventsByTick: ReadonlyArray<PastRunEvents>): AdaptedPlan
  /** Returns whether the job continues with the stored value, because the current one only rewords it. */
  acceptTexts(stored: unknown, current: unknown): boolean
  /** Says why the job must diverge, if this value has a text that an earlier place has lost in a rewording. */
  findMovedText(value: unknown): string | undefined
}
