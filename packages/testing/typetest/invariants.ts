/**
 * The type of a sweep whose invariant is an inline `Effect.fn`. This file never runs.
 */
import { expectTypeOf } from "@effect/vitest"
import { Sweep } from "@toolscope/testing"
import { Effect, type Layer, type Scope } from "effect"

type Advice = "invariant: annotate the parameters of Effect.fn, or write (env) => Effect.gen(...)"

interface Pool {
  readonly open: Effect.Effect<number>
}
declare const setup: Effect.Effect<Pool>

// without annotations, the missing service is the advice, also behind a `yield*`
const untyped = Effect.gen(function* () {
  yield* Sweep.everyStep({
    setup,
    program: (pool) => pool.open,
    invariant: Effect.fn(function* (pool) {
      yield* pool.open
    })
  })
})
expectTypeOf<Effect.Services<typeof untyped>>().toEqualTypeOf<Advice>()

const untypedRace = Sweep.everyRace({
  setup,
  actors: (pool) => ({ one: pool.open }),
  invariant: Effect.fn(function* (pool) {
    yield* pool.open
  })
})
expectTypeOf<Effect.Services<typeof untypedRace>>().toEqualTypeOf<Advice>()

const untypedFaults = Sweep.everyFault({
  setup,
  start: (pool) => pool.open,
  invariant: Effect.fn(function* (pool) {
    yield* pool.open
  })
})
expectTypeOf<Effect.Services<typeof untypedFaults>>().toEqualTypeOf<Advice>()

// the advice works
const annotated = Sweep.everyStep({
  setup,
  program: (pool) => pool.open,
  invariant: Effect.fn(function* (pool: Pool) {
    yield* pool.open
  })
})
expectTypeOf(annotated).toEqualTypeOf<Effect.Effect<Sweep.Swept, Sweep.SweepError>>()

// an invariant that needs `any` gets no advice
declare const needsAny: Effect.Effect<void, never, any>
const loose = Sweep.everyStep({ setup, program: (pool) => pool.open, invariant: () => needsAny })
expectTypeOf<Effect.Services<typeof loose>>().toBeAny()

// a generic wrapper keeps its declared type
export const sweepWith = <R, Provided>(
  invariant: () => Effect.Effect<void, never, R>,
  layer: Layer.Layer<Provided>
): Effect.Effect<Sweep.Swept, Sweep.SweepError, Exclude<Exclude<R, Scope.Scope>, Provided>> =>
  Sweep.everyStep({ setup, program: (pool) => pool.open, invariant }).pipe(Effect.provide(layer))
