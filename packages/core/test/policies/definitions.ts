/**
 * Every policy, defined in plain Effect. `agreement.test.ts` holds the engine to these definitions.
 *
 * They cover reads that obey their interruption. The engine adds contracts, undos, the bound on a drain, the log, and rules for ties.
 */
import { Clock, Deferred, Effect, Fiber, FiberSet, Option, Queue, type Schedule } from "effect"

type Work = Effect.Effect<unknown, unknown>

/** The context that a node gets from the nodes above it. */
interface Above {
  /** Starts a call in the scope of the whole run. */
  readonly fork: (call: Work) => Effect.Effect<Fiber.Fiber<unknown, unknown>>
  readonly withSlot: (attempt: Work) => Work
  /** The time of the nearest deadline. */
  readonly deadline: number
}

export type Plan = (above: Above) => Work

interface Advisory {
  readonly plan: Plan
  readonly grace: number
}

const atOnce = { startImmediately: true }

/** Fails at the deadline. After it, `work` does not begin. */
const inTime = (work: Work, { deadline }: Above): Work =>
  Effect.flatMap(Clock.currentTimeMillis, (now) =>
    now >= deadline ? Effect.fail("late") : Effect.raceFirst(work, Effect.delay(Effect.fail("late"), deadline - now))
  )

/** A child whose turn comes after the deadline fails, even if it is `settled`. */
const beginLater = (child: Plan, above: Above): Work => Effect.andThen(inTime(Effect.void, above), child(above))

/** Each attempt needs a slot. A policy interrupts a call without waiting for it: only the whole run does that. */
export const call =
  (handler: Work, retry?: Schedule.Schedule<unknown>): Plan =>
  (above) => {
    const attempt = above.withSlot(handler)
    return Effect.acquireUseRelease(
      above.fork(retry === undefined ? attempt : Effect.retry(attempt, retry)),
      (fiber) => inTime(Fiber.join(fiber), above),
      (fiber) => Effect.sync(() => fiber.interruptUnsafe())
    )
  }

export const advisory = (plan: Plan, { grace }: { readonly grace: number }): Advisory => ({ plan, grace })

/** `Effect.all`. The grace of each advisory begins when the last essential child has succeeded. */
export const all = (children: ReadonlyArray<Plan | Advisory>): Plan =>
  Effect.fnUntraced(function* (above) {
    const hasEssentials = yield* Deferred.make<undefined>()
    let missing = children.filter((child) => typeof child === "function").length
    const essential = (child: Plan) =>
      Effect.tap(child(above), () => (--missing === 0 ? Deferred.succeed(hasEssentials, undefined) : Effect.void))
    const optional = ({ grace, plan }: Advisory) =>
      Effect.race(
        Effect.option(plan(above)),
        Effect.andThen(Deferred.await(hasEssentials), Effect.delay(Effect.succeedNone, grace))
      )
    const effects = children.map((child) => (typeof child === "function" ? essential(child) : optional(child)))
    return yield* Effect.all(effects, { concurrency: "unbounded" })
  })

/**
 * Takes results until `need` of them agree, or fewer than `atLeast` can. If all children have ended before, it has what
 * has come. The end of its scope interrupts the other children.
 */
export const quorum = (
  need: number,
  children: ReadonlyArray<Plan>,
  { agree = (_a: unknown, _b: unknown): boolean => true, atLeast = need } = {}
): Plan =>
  Effect.fnUntraced(function* (above) {
    const ends = yield* Queue.unbounded<Option.Option<{ place: number; value: unknown }>>()
    for (const [place, child] of children.entries()) {
      const end = Effect.option(Effect.map(child(above), (value) => ({ place, value })))
      yield* Effect.forkScoped(
        Effect.flatMap(end, (result) => Queue.offer(ends, result)),
        atOnce
      )
    }
    const results: Array<{ place: number; value: unknown }> = []
    const inPlanOrder = (group: typeof results) => group.sort((a, b) => a.place - b.place).map(({ value }) => value)
    let largestGroup = 0
    for (let pending = children.length; largestGroup + pending >= atLeast; pending--) {
      if (pending === 0) return inPlanOrder(results)
      const result = Option.getOrUndefined(yield* Queue.take(ends))
      if (result === undefined) continue
      results.push(result)
      const group = results.filter(({ value }) => agree(value, result.value))
      if (group.length === need) return inPlanOrder(group)
      largestGroup = Math.max(largestGroup, group.length)
    }
    return yield* Effect.fail("no quorum")
  }, Effect.scoped)

/** `Effect.raceAll`, in which each child begins `stagger` after the one before, or when one has failed. */
const hedge = (children: ReadonlyArray<Plan>, stagger: number): Plan =>
  Effect.fnUntraced(function* (above) {
    const failures = yield* Queue.unbounded<unknown>()
    const begun = yield* Effect.forEach(children, () => Deferred.make<undefined>())
    const inTurn = Effect.fnUntraced(function* (child: Plan, place: number) {
      if (place > 0) {
        yield* Deferred.await(begun[place - 1]!)
        yield* Effect.timeoutOption(Queue.take(failures), stagger)
      }
      yield* Deferred.succeed(begun[place]!, undefined)
      return yield* Effect.tapError(beginLater(child, above), (error) => Queue.offer(failures, error))
    })
    return yield* Effect.raceAll(children.map((child, place) => inTurn(child, place)))
  })

/** `Effect.catch`, in which the next child waits for the finalizers of the one that has failed. */
const fallback =
  ([first, ...others]: ReadonlyArray<Plan>): Plan =>
  (above) => {
    if (others.length === 0) return first!(above)
    const calls: Array<Fiber.Fiber<unknown, unknown>> = []
    const fork = (call: Work) => Effect.tap(above.fork(call), (fiber) => Effect.sync(() => calls.push(fiber)))
    return Effect.catch(first!({ ...above, fork }), () =>
      Effect.andThen(inTime(Fiber.awaitAll(calls), above), fallback(others)(above))
    )
  }

export const firstSuccess = (
  children: ReadonlyArray<Plan>,
  { stagger }: { readonly stagger?: number | "infinity" }
): Plan => {
  if (stagger === undefined) return (above) => Effect.raceAll(children.map((child) => child(above)))
  return stagger === "infinity" ? fallback(children) : hedge(children, stagger)
}

/** The engine gives the outcome of each call in place of this one `Result`. */
export const settled =
  (child: Plan): Plan =>
  (above) =>
    Effect.result(child(above))

/** Reads leave nothing to undo. */
export const atomic = (child: Plan): Plan => child

/** Not `Effect.timeout`: a deadline fails the calls below it, and each policy then decides by its own rule. */
export const deadline =
  (child: Plan, millis: number): Plan =>
  (above) =>
    Effect.flatMap(Clock.currentTimeMillis, (now) =>
      child({ ...above, deadline: Math.min(above.deadline, now + millis) })
    )

/** Lets every policy react to what has just happened. It is far shorter than any time in a plan. */
const endOfInstant = Effect.sleep(1 / 1024)

/** A semaphore that keeps the order of arrival. It grants last in an instant, so that no call starts only to be stopped. */
const makeSlots = (concurrency: number): Above["withSlot"] => {
  const line = new Set<Deferred.Deferred<undefined>>()
  const grant = Effect.suspend(() =>
    Effect.forEach([...line].slice(0, concurrency), (slot) => Deferred.succeed(slot, undefined))
  )
  return (attempt) =>
    Effect.acquireUseRelease(
      Effect.tap(Deferred.make<undefined>(), (slot) => Effect.sync(() => line.add(slot))),
      (slot) => Effect.andThen(Effect.all([grant, Deferred.await(slot), endOfInstant]), attempt),
      (slot) =>
        Effect.andThen(
          Effect.sync(() => line.delete(slot)),
          grant
        )
    )
}

/** The end of this scope is the drain: it waits for the finalizers of all calls. */
export const run = Effect.fnUntraced(function* (plan: Plan, { concurrency }: { readonly concurrency: number }) {
  const withSlot = makeSlots(concurrency)
  const calls = yield* FiberSet.make()
  return yield* plan({ fork: (call) => FiberSet.run(calls, call, atOnce), withSlot, deadline: Infinity })
}, Effect.scoped)
