/**
 * A cell of the cancellation matrix, and its result.
 */
import * as Laws from "@toolscope/testing/Laws"
import type * as Zoo from "@toolscope/testing/Zoo"
import type { Hang } from "../../../testing/src/internal/simulation/world.ts"
import type { ShapeName } from "./shapes.ts"

/** When the stop comes: while the animal waits for a permit, before, in or after its first commit, or during its undo. */
export const moments = ["never", "before start", "before commit", "in commit", "after commit", "in undo"] as const

export type Moment = (typeof moments)[number]

/** The animal is stopped by the plan (a sibling, a deadline or a timeout), a user through the handle, or the owner's interruption. */
export type By = "nobody" | "plan" | "user" | "parent"

export interface Cell {
  readonly animal: keyof typeof Zoo.animals
  readonly policy: ShapeName
  readonly moment: Moment
  readonly by: By
}

export interface Result {
  readonly cell: Cell
  /** True if the moment came. */
  readonly reached: boolean
  /** Milliseconds until each moment came for the first time. */
  readonly firstAt: { readonly [M in Moment]?: number }
  /** Effects that began at the gate, and those of them that began after their stop was requested. */
  readonly passed: number
  readonly passedAfterStop: number
  /** Effects and undos in the ledger. */
  readonly committed: number
  readonly undone: number
  /** Calls, and those without exactly one outcome. */
  readonly calls: number
  readonly withoutOutcome: number
  /** Claims of the report that the ledger disproves. */
  readonly falseCancelled: number
  readonly falseCommitted: number
  readonly falseCompensated: number
  /** Effects in the ledger that the report does not list. */
  readonly unsaid: number
  /** Milliseconds from the stop, or from the decision of the plan, to the return. */
  readonly waited: number
  readonly late: boolean
  readonly hang: Hang | undefined
  readonly violations: ReadonlyArray<Laws.Violation>
}
