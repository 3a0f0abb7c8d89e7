/**
 * Brings the events of all agents to the `onEvent` of `Agent.withLimits`.
 *
 * - **An observer changes nothing.** It runs in a fiber of its own, outside all jobs. It gets no text, which could not be
 *   taken back, so retries and fallbacks stay on.
 */
import { enclosingStoredJobId } from "@toolscope/core/internal/shared/aroundFiber"
import { outsideJob } from "@toolscope/core/internal/shared/enclosures"
import { warnOnce } from "@toolscope/core/internal/shared/mistakes"
import type * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Predicate from "effect/Predicate"
import * as Queue from "effect/Queue"
import * as Stream from "effect/Stream"
import type { Event } from "../../Event.ts"
import { currentLevel } from "../options/depth.ts"
import type { LimitOptions } from "./options.ts"
import type { Spending } from "./spending.ts"

type OnEvent<R> = NonNullable<LimitOptions<R>["onEvent"]>
type Observed = Parameters<OnEvent<never>>
type Observer = (event: Event, at: Omit<Observed[1], "spent">) => void
type Sink = (event: Event) => void

const Observers = Context.Reference<ReadonlyArray<Observer>>("@toolscope/agent/Observers", { defaultValue: () => [] })

/** Adds the observers to the readers of an agent. A sub-agent tells them of its events itself. */
export const withObservers = Effect.fnUntraced(function* (
  readers: Sink | undefined,
  agent: string = "agent"
): Effect.fn.Return<Sink | undefined> {
  const observers = yield* Observers
  if (observers.length === 0) return readers
  const at = { agent, depth: yield* currentLevel, job: enclosingStoredJobId(yield* Effect.fiber) }
  return (event) => {
    readers?.(event)
    if (event.path !== "/" || "delta" in event) return
    for (const observer of observers) observer(event, at)
  }
})

const show = <R>(onEvent: OnEvent<R>, observed: Observed): Effect.Effect<unknown, never, R> =>
  Effect.suspend((): Effect.Effect<unknown, never, R> => {
    const shown = onEvent(...observed)
    if (Effect.isEffect(shown)) return shown
    return Predicate.isPromiseLike(shown) ? Effect.promise(() => shown) : Effect.void
  }).pipe(
    Effect.catchCause((cause) => Effect.sync(() => warnOnce("the onEvent of Agent.withLimits has failed", { cause })))
  )

export const observing = Effect.fnUntraced(function* <A, E, R>(
  effect: Effect.Effect<A, E, R>,
  spending: Spending,
  onEvent: OnEvent<R>
): Effect.fn.Return<A, E, R> {
  const events = yield* Queue.unbounded<Observed, Cause.Done>()
  const observer: Observer = (event, at) => void Queue.offerUnsafe(events, [event, { ...at, spent: spending.spent }])
  const reader = outsideJob(Stream.runForEach(Stream.fromQueue(events), (observed) => show(onEvent, observed)))
  const observed = Effect.updateService(effect, Observers, (outer) => [...outer, observer])
  // the reader ends last, so that it also shows the calls that end during an interruption
  const exit = yield* Effect.acquireUseRelease(
    Effect.forkChild(reader),
    (fiber) => Effect.tap(Effect.exit(observed), Effect.andThen(Queue.end(events), Fiber.join(fiber))),
    (fiber) => Effect.andThen(Effect.yieldNow, Fiber.interrupt(fiber))
  )
  return yield* exit
})
