/**
 * The only interface through which tools and public modules reach the engine. Three things can keep a tool from acting:
 *
 * - A **guard** is code in front of a tool, such as a rate limit or a lock. It holds the attempt back until it lets it
 *   **reach** the tool. Meanwhile it may **park** the attempt, which then waits without its concurrency permits.
 * - The **gate** (`commit`) wraps one request of a handler, so that the engine knows whether that write was sent.
 * - The **fence** (`isFenceOpen`) is the check whether the attempt was stopped. Guards and the gate both ask it.
 *
 * A tool and its run may come from two copies of this package, so the members of `Running` must keep their names.
 */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import { memoize } from "effect/Function"
import type * as Result from "effect/Result"
import type * as Schema from "effect/Schema"
import { type Attempt, Current } from "../../Attempt.ts"
import { CallError, type Denied, NotReached, Threw } from "../../CallError.ts"
import type { Done } from "../../Contract.ts"
import type { StopReason } from "../../Format.ts"
import type { AnySchema } from "../data/json/codec.ts"
import { holdsNothing, type Parking } from "./parking.ts"
import { markHandlerStart } from "./regions.ts"

/**
 * @since 0.1.0
 */
export interface CommitOptions<A, RUndo = never, RProbe = never> {
  /**
   * The schema of the commit's value. `Commit.run` always encodes and then decodes the value, so the first run and a
   * replay return the same result. Without a schema, the log keeps JSON, dates, maps, sets and bigints. If the value
   * holds an instance of another class, a replay gets an object whose members throw. The option `compensate` receives the decoded value, but the
   * contract's `compensate` receives the encoded one.
   */
  readonly success?: Schema.ConstraintCodec<A, any>
  /**
   * Undoes this effect, by its key. Must also work if nothing had happened. Default: the `compensate` of the contract.
   *
   * The undo gets the handler's services, including an SQL transaction around `Commit.run`, which may have ended by then. If
   * you cannot move the transaction inside the commit, detach the undo with
   * `Effect.updateContext(undo, Context.omit(sql.transactionService))`. A detached undo cannot see uncommitted rows, so
   * do this only if it never runs while the transaction is open.
   */
  readonly compensate?: (done: Done<A>) => Effect.Effect<unknown, unknown, RUndo>
  /**
   * Finds out whether the effect happened, if its end leaves that in doubt. Default: the `probe` of the contract. After
   * a crash, Toolscope calls only the contract's probe.
   *
   * The probe may use the services of the handler.
   */
  readonly probe?: (done: Done<A>) => Effect.Effect<boolean, unknown, RProbe>
  /**
   * Interrupts the effect after this time; whether it happened is then in doubt. Default: no limit of its own.
   * Toolscope waits for it up to the option `drain`.
   */
  readonly timeout?: Duration.Input
}

/**
 * A question, and its valid answers.
 *
 * @since 0.1.0
 */
export interface QuestionOptions<S extends AnySchema> {
  /** Shown to the person who answers. */
  readonly prompt: string
  /** Decodes the answer, and refuses a wrong one. */
  readonly schema: S
  /**
   * Treats the question as denied after this time. Default: never.
   *
   * An answer given in time counts even if a job resumes later.
   */
  readonly expires?: Duration.Input
  /**
   * Allows a question from a tool that commits at start, if the run waits for people or asks them itself, as on a terminal. Such a question cannot
   * survive its process, so it is denied where the run would be suspended. Default `false`.
   */
  readonly mayHaveActed?: boolean
  /**
   * Allows a question from a tool that commits at start, by promising that all that the handler has done so far is safe to repeat. The run may then
   * be suspended. Use it if something else, such as an agent framework, makes the call again. A stored run ignores it. Default `false`.
   *
   * @since 0.2.0
   */
  readonly mayRestart?: boolean
}

/** The effect that runs at the gate, given its idempotency key and the services that it runs with. */
export type CommitEffect = (key: string, services: Context.Context<never>) => Effect.Effect<unknown, unknown>

export type Services = Context.Context<never>

/** The view of an attempt that our own code has inside a handler. */
export interface Running extends Attempt {
  readonly signal: { readonly reason: StopReason | undefined; readonly abort: AbortSignal }
  /** How many guards are holding the attempt back. While any is, the tool has done nothing. */
  guards: number
  /** Records that the tool's own code begins, behind all its guards. */
  readonly reach: () => void
  /**
   * Returns an error if the tool's own code must not begin, because its service may have forgotten the idempotency key
   * of an earlier request. A repeated request would then make a second write.
   */
  readonly refuseOldKey: () => CallError | undefined
  /** Whether the attempt has passed a guard that may hold something for which other attempts wait, such as a lock. */
  mayHoldGuard?: boolean
  /**
   * How a guard lets this attempt wait. Returns `undefined` once the tool's own code has begun. That code may run the
   * guard of another tool and keep working while the guard waits, so the attempt must keep its permits.
   */
  readonly parking: (keepsPermits: boolean) => Parking | undefined
  /** The user for whom the attempt runs, or else its outermost session. A rate limit serves its owners in turn. */
  readonly owner: Parking["owner"]
  /** Whether a log stores this attempt. */
  readonly isStored: boolean
  /** Whether the attempt may still start its handler or a write. A stop closes this *fence*. */
  readonly isFenceOpen: () => boolean
  /** The services with which the handler began. */
  readonly services: Services
  /** Applies `change` to the services of the run, and then adds those of the attempt. */
  readonly servicesOver: (change: (runServices: Services) => Services) => Services
  /** Passes the gate with one write. */
  readonly commit: (sendWrite: CommitEffect, options: CommitOptions<any, any, any>) => Effect.Effect<any, any>
  readonly ask: (options: QuestionOptions<any>) => Effect.Effect<Result.Result<unknown, Denied>>
}

/** Avoids `instanceof`, because the tool and the run may come from two copies of this package. */
const isRunning = (attempt: Attempt): attempt is Running => "isFenceOpen" in attempt

/** The attempt that a fiber runs for. */
const findRunningAttempt = (fiber: Fiber.Fiber<unknown, unknown>): Running | undefined => {
  const attempt = fiber.getRef(Current)
  return attempt !== undefined && isRunning(attempt) ? attempt : undefined
}

/** The attempt of the current fiber. Dies outside a handler. */
export const currentRunningAttempt: Effect.Effect<Running> = Effect.withFiber((fiber) => {
  const attempt = findRunningAttempt(fiber)
  if (attempt !== undefined) return Effect.succeed(attempt)
  throw new Error("no attempt is running here: this works only inside the handler of a call")
})

/** Adds the services that a handler lacks. Each merge makes a copy of all services, so we merge only once per run. */
export const withDefaultServices = (defaults: Services): ((handlerServices: Services) => Services) => {
  const mergeOncePerRun = memoize((runServices: Services) => Context.mergeAll(defaults, runServices))
  return (handlerServices) => {
    const attempt = Context.get(handlerServices, Current)
    // a guard or another handler may have added services that the run lacks
    const isUnchanged = attempt !== undefined && isRunning(attempt) && attempt.services === handlerServices
    return isUnchanged ? attempt.servicesOver(mergeOncePerRun) : Context.merge(defaults, handlerServices)
  }
}

// ---- guards

/**
 * Tells a guard how its attempt can wait without its permits. Outside the guards of an attempt there are no permits to
 * release, so `park` and `unpark` do nothing.
 */
export const currentParking: Effect.Effect<Parking> = Effect.withFiber((fiber) => {
  const attempt = findRunningAttempt(fiber)
  // Behind a lock, keep the permits: the attempts that wait for that lock could otherwise take them all.
  const keepsPermits = attempt?.mayHoldGuard === true
  return Effect.succeed(attempt?.parking(keepsPermits) ?? parkingWithoutPermits(attempt?.owner ?? ""))
})

/**
 * A `Parking` for code that has no permits to release. A limit compares `attempt`, `run` and `bottleneck.owner` by
 * identity, so new objects say that this code shares its permits with nobody.
 */
const parkingWithoutPermits = (owner: string): Parking => ({
  attempt: {},
  owner,
  run: {},
  permits: "",
  concurrency: 1,
  bottleneck: { owner: {}, size: 1 },
  park: () => Effect.void,
  unpark: () => Effect.void
})

type AnyEffect = Effect.Effect<unknown, unknown, unknown>

/** A function that runs a tool. `isGuard`: it first runs a guard. */
export type Handle = ((params: never) => AnyEffect) & { readonly isGuard?: true }

/** A guard lets its attempt through by running `runTool`, which the public API calls `reach`. */
type Guard = (runTool: AnyEffect, params: unknown) => AnyEffect

export const withGuardInFront = (handle: Handle, guard: Guard): Handle =>
  Object.assign(runBehindGuard(handle, guard), { isGuard: true } as const)

/**
 * Runs `guard` in front of `handle`. A stop interrupts the guard only until it lets the attempt through. If it never
 * does, the call dies with `NotReached`.
 */
const runBehindGuard =
  (handle: Handle, guard: Guard) =>
  (params: never): AnyEffect =>
    Effect.uninterruptibleMask((restore) =>
      Effect.withFiber((fiber) => {
        const attempt = findRunningAttempt(fiber)
        let isReached = false
        // While `guards` is above 0, the engine knows that the tool has done nothing.
        if (attempt !== undefined) attempt.guards++
        const unsubscribeFromStop = attempt?.onStop(() => {
          fiber.interruptUnsafe()
        })
        const leaveGuard = () => {
          if (attempt === undefined || unsubscribeFromStop === undefined) return
          attempt.guards--
          unsubscribeFromStop()
        }
        const runTool = Effect.suspend((): AnyEffect => {
          if (isReached) return Effect.die(new Error("the guard ran reach a second time: run it once per attempt"))
          if (attempt !== undefined && !attempt.isFenceOpen()) return Effect.interrupt
          leaveGuard()
          isReached = true
          // This guard may hold something for which other attempts wait, such as a lock. A later guard must then not
          // release the attempt's permits.
          if (attempt !== undefined && !holdsNothing(guard)) attempt.mayHoldGuard = true
          // The wait may have taken so long that the service has forgotten the idempotency key of an earlier request.
          const expiredKeyError = attempt?.refuseOldKey()
          if (expiredKeyError !== undefined) return Effect.die(expiredKeyError)
          // If no further guard follows, record that the tool's own code begins.
          if (handle.isGuard !== true) attempt?.reach()
          try {
            return restore(markHandlerStart(handle(params)))
          } catch (defect) {
            return Effect.fail(new CallError({ reason: new Threw({ defect }) }))
          }
        })
        const runGuard = Effect.suspend(() => guard(Effect.uninterruptible(runTool), params))
        return Effect.flatMap(Effect.exit(Effect.interruptible(runGuard)), (exit): AnyEffect => {
          if (isReached) return exit
          leaveGuard()
          // Die instead of failing: a defect survives next to an interruption, but a typed error may be dropped.
          return Effect.die(new CallError({ reason: toNotReached(exit) }))
        })
      })
    )

/** Compares the tag, because the guard may use another copy of this package. */
const isNotReached = (u: unknown): u is NotReached =>
  typeof u === "object" && u !== null && "_tag" in u && u._tag === "NotReached"

/** Returns why the guard did not let the attempt through. */
const toNotReached = (exit: Exit.Exit<unknown, unknown>): NotReached => {
  if (exit._tag === "Success")
    return new NotReached({ why: "the guard succeeded without running reach: run it, or fail with NotReached" })
  const { reasons } = exit.cause
  const fail = reasons.find(Cause.isFailReason)
  if (isNotReached(fail?.error)) return fail.error
  if (Cause.hasInterruptsOnly(exit.cause)) return new NotReached({ why: "stopped while waiting" })
  const error = Cause.squash(exit.cause)
  return new NotReached({ why: `the guard died: ${String(error)}`, error })
}
