/**
 * Why the effect of a `Fanout.atomic` failed, and what became of its writes.
 *
 * @category Errors
 * @since 0.2.0
 */
import * as Data from "effect/Data"
import { setCause } from "./CallError.ts"
import type * as Format from "./Format.ts"
import { describeError } from "./internal/data/json/json.ts"

/**
 * One effect of a call inside a `Fanout.atomic`.
 *
 * @since 0.2.0
 */
export type Change = Format.Change

/**
 * The effect of a `Fanout.atomic` failed. `reason` is its own error, so `Effect.catchReason("AtomicError", tag, …)`
 * catches that error, and `Effect.unwrapReason("AtomicError")` puts it back into the error channel. Look at `remaining`
 * before you drop this error.
 *
 * @example
 * ```ts
 * import { Contract, Fanout, Plan } from "@toolscope/core"
 * import * as Effect from "effect/Effect"
 *
 * const stuck = Contract.compensable({ compensate: () => Effect.fail("the desk is closed") })
 * const hotel = Fanout.run(Plan.effect(Effect.void, stuck, { name: "hotel" }))
 * const error = await Effect.runPromise(Effect.flip(Fanout.atomic(Effect.andThen(hotel, Effect.fail("no car")))))
 * console.log(error.reason, error.remaining[0]?.error) // => no car the desk is closed
 * ```
 *
 * @category Errors
 * @since 0.2.0
 */
export class AtomicError<out E> extends Data.TaggedError("AtomicError")<{
  readonly reason: E
  /** The writes that were undone, last first. */
  readonly undone: ReadonlyArray<Change>
  /** The writes that were not undone, or may not have been, last first. Empty if nothing remains. */
  readonly remaining: ReadonlyArray<Change>
}> {
  constructor(fields: Pick<AtomicError<E>, "reason" | "undone" | "remaining">) {
    super(fields)
    setCause(this, fields.reason)
  }
  override get message(): string {
    const { reason, remaining, undone } = this
    const reasonText = typeof reason === "string" ? reason : describeError(reason)
    const undoneText = undone.length === 0 ? [] : [`undone: ${joinFirstTen(undone.map(({ tool }) => tool))}`]
    const remainingText =
      remaining.length === 0 ? "nothing remains" : `not undone: ${joinFirstTen(remaining.map(describeRemaining))}`
    return [reasonText, ...undoneText, remainingText].join("; ")
  }
}

const joinFirstTen = (items: ReadonlyArray<string>): string =>
  items.length <= 10 ? items.join(", ") : `${items.slice(0, 10).join(", ")} and ${items.length - 10} more`

const describeRemaining = ({ error, key, leftBehind, state, tool }: Change): string =>
  `${tool} (${key}: ${error ?? (leftBehind ? "its call was left behind, and is undone when it ends" : state)})`

/**
 * The error of a `Fanout.atomic` whose effect fails with `E`. The error of a nested one is not wrapped again.
 *
 * @since 0.2.0
 */
export type Of<E> = [E] extends [never] ? never : AtomicError<E extends AtomicError<infer Inner> ? Inner : E>
