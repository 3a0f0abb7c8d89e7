/**
 * Atomic scopes around functions. Promises carry no Effect context, so `asyncContext.ts` tells a fan-out which scope encloses it.
 */
import { AtomicError as CoreError } from "@toolscope/core/AtomicError"
import * as Fanout from "@toolscope/core/Fanout"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Scope from "effect/Scope"
import { checkDuration, checkOptions, mustBe, wrong } from "../arguments.ts"
import { canTrackScopes, currentComposite, currentScope, type Enclosing, inScope } from "../asyncContext.ts"
import { checkSignal, onAbort } from "../signals.ts"
import { type Atomic, AtomicError, type AtomicOptions } from "./atomicTypes.ts"

type Steps = Parameters<Atomic>[0]

const advice =
  "a tool uses the atomic() and fanout() of its context, a stored program the atomic() and run() of its session, and other code runAtomic() and run()"

/**
 * Returns the services that make a request part of the scope around it, if there is one. `owner` is the context of the tool or the identity
 * of the stored session that makes the request. Throws if the scope could not undo the request, or is being undone.
 *
 * @internal
 */
export const servicesOfScope = (where: string, owner?: object): Context.Context<Scope.Scope> | undefined => {
  const scope = currentScope()
  if (scope === undefined) return undefined
  if (scope.owner !== owner) throw wrong(where, `the atomic scope around this call could not undo it: ${advice}`)
  scope.signal.throwIfAborted()
  return scope.services
}

/** A run of its own would escape the contract, the approvals and the report of the tool, and every scope around it. @internal */
export const checkOutsideComposite = (where: string, instead: string): void => {
  const name = currentComposite()
  if (name !== undefined)
    throw wrong(
      where,
      `cannot be called inside the composite ${JSON.stringify(name)}: use the ${instead} of its context`
    )
}

export const checkAtomic = (where: string, steps: unknown, options: AtomicOptions): void => {
  if (typeof steps !== "function") throw mustBe(where, "the first argument", "a function", steps)
  checkOptions(where, options, ["signal", "undo"])
  const { signal, undo } = options
  checkSignal(where, signal)
  checkDuration(where, "undo", undo)
  if (undo !== undefined && !Duration.isFinite(Duration.fromInputUnsafe(undo)))
    throw mustBe(where, "undo", "finite", undo)
  if (!canTrackScopes) throw wrong(where, "needs node:async_hooks, which this platform lacks")
}

/** The scope as an Effect. Call this where the user asked for it, so that it finds the scope around it. @internal */
export const scopeOf = (
  steps: Steps,
  { signal, undo }: AtomicOptions,
  owner?: object
): Effect.Effect<unknown, unknown> => {
  const parent = currentScope()
  const undoing = new AbortController()
  const body = Effect.flatMap(Effect.context<Scope.Scope>(), (services) => {
    const scope: Enclosing = { owner, parent, services, signal: undoing.signal, hasSucceeded: false }
    let forget = () => {}
    const ended = Effect.callback<unknown, unknown>((resume) => {
      const fail = (error: unknown) => resume(Effect.fail(error instanceof AtomicError ? error.reason : error))
      if (signal !== undefined) forget = onAbort(signal, () => fail(signal.reason))
      if (signal?.aborted === true) return
      inScope(scope, async () => await steps({ signal: undoing.signal })).then(
        (value) => resume(Effect.succeed(value)),
        fail
      )
    })
    return Effect.onExit(ended, (exit) =>
      Effect.sync(() => {
        forget()
        scope.hasSucceeded = Exit.isSuccess(exit)
        if (!scope.hasSucceeded)
          undoing.abort(new Error("the atomic scope has ended without success, so it starts nothing more"))
      })
    )
  })
  return Effect.mapError(Fanout.atomic(body, undo === undefined ? {} : { undo }), (error: unknown) =>
    error instanceof CoreError ? new AtomicError(error) : error
  )
}

/** @internal */
export const valueOf = <A>(exit: Exit.Exit<A, unknown>): A => {
  if (Exit.isSuccess(exit)) return exit.value
  throw Cause.squash(exit.cause)
}

/**
 * Runs a function whose fan-outs succeed or are undone together. If the function throws, the writes of every fan-out that it has started
 * are undone, last first. The promise then rejects with an {@link AtomicError}, which says what was undone and what remains.
 *
 * `run` returns a report even if its plan fails, so use `runCall` or `unwrap` to let a failure end the scope. A plan that calls a tool
 * without an undo is refused before it starts, unless it has the option `final`.
 * Scopes may nest and run in parallel. Await every fan-out before you return.
 *
 * In a tool, use the `atomic` of its context instead. In `runSession`, use that of the session, which also survives a crash. Rejects with
 * a `TypeError` if an option is wrong.
 *
 * Once a scope has failed, the other branches of its function start no further fan-out.
 *
 * @example
 * ```ts
 * import { AtomicError, runAtomic, runCall, tool } from "@toolscope/promise"
 *
 * const booking = (name: string, execute: () => unknown) =>
 *   tool({ name, contract: { effect: "additive", failure: "nothing" }, compensate: () => {}, execute })
 * const [flight, hotel] = [booking("flight", () => "LH 430"), booking("hotel", () => 204)]
 * const car = booking("car", () => Promise.reject(new Error("sold out")))
 * try {
 *   await runAtomic(async () => [await runCall(flight), await runCall(hotel), await runCall(car)])
 * } catch (error) {
 *   if (error instanceof AtomicError) console.log(error.message) // => Error: sold out; undone: hotel, flight; nothing remains
 * }
 * ```
 *
 * @category Plan and run
 * @since 0.2.0
 */
export const runAtomic: Atomic = async (steps, options = {}): Promise<any> => {
  checkAtomic("runAtomic()", steps, options)
  checkOutsideComposite("runAtomic()", "atomic() and fanout()")
  const services = servicesOfScope("runAtomic()") ?? Context.empty()
  return valueOf(await Effect.runPromiseExitWith(services)(scopeOf(steps, options)))
}
