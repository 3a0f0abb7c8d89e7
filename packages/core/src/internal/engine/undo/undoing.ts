import type * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import type * as Option from "effect/Option"
import type { Scope } from "effect/Scope"

/** Undoes an effect; everything it needs is provided. */
export type BoundUndo = (value: Option.Option<unknown>) => Effect.Effect<unknown, unknown, Scope>

/** An undo that runs, or has run, in this process. */
export interface Undoing {
  readonly isOver: boolean
  readonly fiber: Fiber.Fiber<unknown, unknown> | undefined
  /** Limits the undo to `millis` from now. */
  readonly limit: (millis: number) => void
  readonly leave: () => void
}
