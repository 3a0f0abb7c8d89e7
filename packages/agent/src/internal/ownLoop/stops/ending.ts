/**
 * Runs a finalizer that knows how an Effect or a Stream has ended, after all its fibers.
 */
import * as Cause from "effect/Cause"
import * as Channel from "effect/Channel"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"

export type GenerationEnding = "ended" | "failed" | "stopped"

/** Registers a finalizer. */
export type AddEndingFinalizer = (finalizer: (ending: GenerationEnding) => Effect.Effect<void>) => Effect.Effect<void>

const endingOf = (cause: Cause.Cause<unknown>): GenerationEnding => (Cause.hasInterrupts(cause) ? "stopped" : "failed")

const makeFinalizerAdder =
  (scope: Scope.Scope, endingOfExit: (exit: Exit.Exit<unknown, unknown>) => GenerationEnding): AddEndingFinalizer =>
  (finalizer) =>
    Scope.provide(
      Effect.addFinalizer((exit) => finalizer(endingOfExit(exit))),
      scope
    )

export const effectWithEnding = <A, E, R>(
  use: (onEnding: AddEndingFinalizer) => Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.scopedWith((scope) =>
    use(makeFinalizerAdder(scope, (exit) => (Exit.isSuccess(exit) ? "ended" : endingOf(exit.cause))))
  )

/**
 * `Stream.ensuring` would run while the fibers of the stream still do, so the stream gets the same scope, after the finalizers.
 * The exit of that scope is also a success if the reader has left early, which is a stop.
 */
export const streamWithEnding = <A, E, R>(
  make: (onEnding: AddEndingFinalizer, scope: Scope.Scope) => Effect.Effect<Stream.Stream<A, E, R>, E, R>
): Stream.Stream<A, E, R> =>
  Stream.fromChannel(
    Channel.fromTransformBracket(
      Effect.fnUntraced(function* (upstream, _, scope) {
        let ending: GenerationEnding = "stopped"
        const onEnding = makeFinalizerAdder(scope, () => ending)
        const { channel } = (yield* make(onEnding, scope)).pipe(
          Stream.tapCause((cause) => Effect.sync(() => (ending = endingOf(cause)))),
          Stream.onEnd(Effect.sync(() => (ending = "ended")))
        )
        return yield* Channel.toTransform(channel)(upstream, scope)
      })
    )
  )
