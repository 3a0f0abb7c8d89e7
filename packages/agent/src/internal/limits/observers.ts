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
import { currentAgentDepth } from "../options/depth.ts"
import type { LimitOptions } from "./options.ts"
import type { Spending } from "./spending.ts"

type OnEvent<R> = NonNullable<LimitOptions<R>["onEvent"]>
type OnEventArgs = Parameters<OnEvent<never>>
type Observer = (event: Event, origin: Omit<OnEventArgs[1], "spent">) => void
type Sink = (event: Event) => void

const Observers = Context.Reference<ReadonlyArray<Observer>>("@toolscope/agent/Observers", { defaultValue: () => [] })

/**
 * Extends an agent's event sink, so that it also notifies the observers. Skips streamed text, and the events of
 * sub-agents, which notify the observers themselves.
 */
export const withObservers = Effect.fnUntraced(function* (
  sink: Sink | undefined,
  agent: string = "agent"
): Effect.fn.Return<Sink | undefined> {
  const observers = yield* Observers
  if (observers.length === 0) return sink
  const origin = { agent, depth: yield* currentAgentDepth, job: enclosingStoredJobId(yield* Effect.fiber) }
  return (event) => {
    sink?.(event)
    const isFromSubAgent = event.path !== "/"
    if (isFromSubAgent || "delta" in event) return
    for (const observer of observers) observer(event, origin)
  }
})

const callOnEvent = <R>(onEvent: OnEvent<R>, args: OnEventArgs): Effect.Effect<unknown, never, R> =>
  Effect.suspend((): Effect.Effect<unknown, never, R> => {
    const returned = onEvent(...args)
    if (Effect.isEffect(returned)) return returned
    return Predicate.isPromiseLike(returned) ? Effect.promise(() => returned) : Effect.void
  }).pipe(
    Effect.catchCause((cause) => Effect.sync(() => warnOnce("the onEvent of Agent.withLimits has failed", { cause })))
  )

export const withEventObserver = Effect.fnUntraced(function* <A, E, R>(
  effect: Effect.Effect<A, E, R>,
  spending: Spending,
  onEvent: OnEvent<R>
): Effect.fn.Return<A, E, R> {
  const events = yield* Queue.unbounded<OnEventArgs, Cause.Done>()
  const observer: Observer = (event, origin) =>
    void Queue.offerUnsafe(events, [event, { ...origin, spent: spending.spent }])
  const consumer = outsideJob(Stream.runForEach(Stream.fromQueue(events), (args) => callOnEvent(onEvent, args)))
  const observedEffect = Effect.updateService(effect, Observers, (outer) => [...outer, observer])
  // Interrupt the consumer last, so that it also delivers the events of calls that end during an interruption.
  const exit = yield* Effect.acquireUseRelease(
    Effect.forkChild(consumer),
    (fiber) => Effect.tap(Effect.exit(observedEffect), Effect.andThen(Queue.end(events), Fiber.join(fiber))),
    (fiber) => Effect.andThen(Effect.yieldNow, Fiber.interrupt(fiber))
  )
  return yield* exit
})
