/**
 * Atomic scopes around functions. Promises carry no Effect context, so `asyncContext.ts` tells a fan-out which scope encloses it.
 *
 * A *request* is a call of `run`, `fanout` or the like.
 */
import { AtomicError as CoreError } from "@toolscope/core/AtomicError"
import * as Fanout from "@toolscope/core/Fanout"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Scope from "effect/Scope"
import { checkDuration, checkOptions, mustBe, usageError } from "../arguments.ts"
import { canTrackScopes, currentComposite, currentScope, type EnclosingScope, inScope } from "../asyncContext.ts"
import { checkSignal, onAbort } from "../signals.ts"
import { type Atomic, AtomicError, type AtomicOptions } from "./atomicTypes.ts"

type AtomicBody = Parameters<Atomic>[0]

const whichFunctionAdvice =
  "a tool uses the atomic() and fanout() of its context, a stored program the atomic() and run() of its session, and other code runAtomic() and run()"

/**
 * Returns the services that make a request part of the atomic scope around it, if there is one. `owner` says who makes
 * the request: the context of a tool, or the object that identifies a job. Throws if the scope could not undo the
 * request, or is being undone.
 *
 * @internal
 */
export const enclosingScopeServices = (apiName: string, owner?: object): Context.Context<Scope.Scope> | undefined => {
  const scope = currentScope()
  if (scope === undefined) return undefined
  if (scope.owner !== owner)
    throw usageError(apiName, `the atomic scope around this call could not undo it: ${whichFunctionAdvice}`)
  scope.signal.throwIfAborted()
  return scope.services
}

/**
 * Throws inside a composite tool. A separate run there would escape the tool's contract, approvals and report, and every
 * scope around it.
 *
 * @internal
 */
export const checkOutsideComposite = (apiName: string, alternative: string): void => {
  const name = currentComposite()
  if (name !== undefined)
    throw usageError(
      apiName,
      `cannot be called inside the composite ${JSON.stringify(name)}: use the ${alternative} of its context`
    )
}

export const checkAtomic = (apiName: string, scopeBody: unknown, options: AtomicOptions): void => {
  if (typeof scopeBody !== "function") throw mustBe(apiName, "the first argument", "a function", scopeBody)
  checkOptions(apiName, options, ["signal", "undo"])
  const { signal, undo } = options
  checkSignal(apiName, signal)
  checkDuration(apiName, "undo", undo)
  if (undo !== undefined && !Duration.isFinite(Duration.fromInputUnsafe(undo)))
    throw mustBe(apiName, "undo", "finite", undo)
  if (!canTrackScopes) throw usageError(apiName, "needs node:async_hooks, which this platform lacks")
}

/**
 * The atomic scope as an Effect. Call this in the asynchronous context of the user's code, so that it finds the scope
 * around it.
 *
 * @internal
 */
export const makeAtomicScope = (
  scopeBody: AtomicBody,
  { signal, undo }: AtomicOptions,
  owner?: object
): Effect.Effect<unknown, unknown> => {
  const parent = currentScope()
  const scopeController = new AbortController()
  const body = Effect.flatMap(Effect.context<Scope.Scope>(), (services) => {
    const scope: EnclosingScope = { owner, parent, services, signal: scopeController.signal, hasSucceeded: false }
    let removeListener = () => {}
    const runBody = Effect.callback<unknown, unknown>((resume) => {
      // Unwrap the error of a nested scope, because this scope wraps the reason again.
      const fail = (error: unknown) => resume(Effect.fail(error instanceof AtomicError ? error.reason : error))
      if (signal !== undefined) removeListener = onAbort(signal, () => fail(signal.reason))
      if (signal?.aborted === true) return
      inScope(scope, async () => await scopeBody({ signal: scopeController.signal })).then(
        (value) => resume(Effect.succeed(value)),
        fail
      )
    })
    return Effect.onExit(runBody, (exit) =>
      Effect.sync(() => {
        removeListener()
        scope.hasSucceeded = Exit.isSuccess(exit)
        if (!scope.hasSucceeded)
          scopeController.abort(new Error("the atomic scope has ended without success, so it starts nothing more"))
      })
    )
  })
  return Effect.mapError(Fanout.atomic(body, undo === undefined ? {} : { undo }), (error: unknown) =>
    error instanceof CoreError ? new AtomicError(error) : error
  )
}

/** Returns the value of a success, and throws the error of a failure. @internal */
export const valueOrThrow = <A>(exit: Exit.Exit<A, unknown>): A => {
  if (Exit.isSuccess(exit)) return exit.value
  throw Cause.squash(exit.cause)
}

/**
 * Runs a function whose fan-outs succeed or are undone together. If the function throws, the writes of every fan-out that it has started
 * are undone, last first. The promise then rejects with an {@link AtomicError}, which says what was undone and what remains.
 *
 * Inside the scope, a run that does not succeed rejects, as `unwrap` throws. To continue after a failure, catch that error, or make the
 * call `settled`. A plan that calls a tool without an undo is refused before it starts, unless it has the option `final`.
 * Scopes may nest and run in parallel. Await every fan-out before you return.
 *
 * In a tool, use the `atomic` of its context instead. In `runSession`, use that of the session, which also survives a crash. Rejects with
 * a `TypeError` if an option is wrong.
 *
 * Once a scope has failed, the other branches of its function start no further fan-out.
 *
 * To undo a running scope, abort its option `signal`. Losing a `Promise.race` undoes nothing, because a promise
 * cannot be interrupted.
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
export const runAtomic: Atomic = async (scopeBody, options = {}): Promise<any> => {
  checkAtomic("runAtomic()", scopeBody, options)
  checkOutsideComposite("runAtomic()", "atomic() and fanout()")
  const services = enclosingScopeServices("runAtomic()") ?? Context.empty()
  return valueOrThrow(await Effect.runPromiseExitWith(services)(makeAtomicScope(scopeBody, options)))
}
