import type * as Latch from "effect/Latch"
import { layout } from "../../../data/layout.ts"

/** The state of one `Fanout.atomic`. `undo/atomic.ts` has its rules. */
export class AtomicScopeState<Live, Caller> {
  readonly layout = layout
  /** The attempt whose handler runs the scope. */
  readonly caller: Caller | undefined
  readonly parent: AtomicScopeState<Live, Caller> | undefined
  /** Counted from 1, within one handler or job. */
  readonly depth: number
  /** Includes the runs of nested scopes, in the order in which they began. */
  readonly runs: Array<Live> = []
  /** The runs whose owners do not have their results yet. */
  readonly runsAwaitedByOwner = new Map<Live, Latch.Latch>()
  /** `discarded` from the start of its undo, or as soon as a replay learns that an earlier process discarded it. */
  state: "open" | "succeeded" | "discarded" = "open"

  constructor(caller: Caller | undefined, parent: AtomicScopeState<Live, Caller> | undefined) {
    this.caller = caller
    this.parent = parent
    this.depth = (parent?.depth ?? 0) + 1
  }

  /** This scope and those around it, innermost first. */
  get selfAndAncestors(): ReadonlyArray<AtomicScopeState<Live, Caller>> {
    return [this, ...(this.parent?.selfAndAncestors ?? [])]
  }
}
