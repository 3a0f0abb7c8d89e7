import type * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import type * as Option from "effect/Option"
import type { Scope } from "effect/Scope"
import type { KnownEffect } from "../../../run/effects.ts"

/** Undoes an effect; everything it needs is provided. */
export type BoundUndo = (value: Option.Option<unknown>) => Effect.Effect<unknown, unknown, Scope>

/** An undo that runs, or has run, in this process. */
export interface RunningUndo {
  readonly isOver: boolean
  readonly fiber: Fiber.Fiber<unknown, unknown> | undefined
  /** Limits the undo to `millis` from now. */
  readonly setTimeLimit: (millis: number) => void
  /** Interrupts the undo, and leaves its remaining effects to the next owner of the session. */
  readonly leaveToNextOwner: () => void
}

/** What one run knows about undos in this process. */
export class RunUndos {
  /** By the order of an effect. An outermost run owns this map and shares it with its child runs. */
  readonly byEffectOrder: Map<number, BoundUndo>
  readonly running = new Set<RunningUndo>()
  /** The late undos of child runs at any depth, each with the call that contains it. An undo in another process has no fiber. */
  readonly lateUndos: Array<{ readonly node: number; readonly fiber: Fiber.Fiber<unknown, unknown> | undefined }> = []
  /** When all undos must have ended. The drain of the run's caller sets it ("One bound per tree"). */
  deadline = Infinity
  /** The overtime that each call has had after its drain (`overtime.ts`). */
  overtimeMillisByCall: Map<number, number> | undefined
  /** Called on each change of an effect, if the run has a model or a log. */
  onChange: ((effect: KnownEffect) => void) | undefined
  /** The log write that records the run's caller as left behind. Once it succeeds, no later owner continues this run. */
  detachWrite: Fiber.Fiber<void> | undefined

  constructor(ofCaller: RunUndos | undefined) {
    this.byEffectOrder = ofCaller?.byEffectOrder ?? new Map()
  }

  get areRunning(): boolean {
    return this.running.size > 0
  }

  canUndo(order: number): boolean {
    return this.byEffectOrder.has(order)
  }

  register(order: number, undo: BoundUndo): void {
    this.byEffectOrder.set(order, undo)
  }
}
