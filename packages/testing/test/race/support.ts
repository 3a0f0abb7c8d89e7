import { assert, vi } from "@effect/vitest"
import type { Sweep } from "@toolscope/testing"
import { Effect } from "effect"

export type Sweeper = (
  isFixed: boolean,
  options?: Sweep.RaceOptions
) => Effect.Effect<Sweep.RacesSwept, Sweep.RaceError>

/** The sweep fails the buggy version by this change, `only` repeats that, and the fixed version passes. Returns the report. */
export const finds = Effect.fnUntraced(function* (change: RegExp, sweep: Sweeper) {
  const { message, only, reason } = yield* Effect.flip(sweep(false))
  assert.match(only[0] ?? "plain", change, message)
  assert.strictEqual((yield* Effect.flip(sweep(false, { only }))).reason._tag, reason._tag)
  yield* sweep(true)
  return message
})

/** The warnings of a sweep that passes. */
export const warningsOf = <E>(sweep: Effect.Effect<unknown, E>): Effect.Effect<ReadonlyArray<string>, E> =>
  Effect.acquireUseRelease(
    Effect.sync(() => vi.spyOn(process, "emitWarning").mockImplementation(() => {})),
    (spy) => Effect.map(sweep, () => spy.mock.calls.map(([text]) => String(text))),
    (spy) => Effect.sync(() => spy.mockRestore())
  )
