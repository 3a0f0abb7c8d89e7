/**
 * Tools whose handlers are Effects of version 3.
 */
import * as Promised from "@toolscope/promise"
import * as Cause from "effect/Cause"
import * as Chunk from "effect/Chunk"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as FiberRef from "effect/FiberRef"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Runtime from "effect/Runtime"
import { spanOf } from "./fanouts.ts"
import { checkIdentity } from "./identity.ts"

/**
 * The second argument of a handler: the context of a promise tool, with a `commit` for Effects.
 *
 * @since 0.1.0
 */
export interface HandlerContext extends Omit<Promised.ExecuteContext, "commit" | "signal"> {
  /**
   * Makes a commit, for tools whose contract says `commit: "marked"`. Runs `effect`, the part of the handler that changes the world, and gives it
   * its idempotency key. Nothing interrupts it. After a stop, `effect` does not run, and the handler is interrupted here.
   */
  readonly commit: <A, E, R>(
    effect: (key: string) => Effect.Effect<A, E, R>,
    options?: Promised.CommitOptions<A>
  ) => Effect.Effect<A, E, R>
}

/**
 * @since 0.1.0
 */
export interface HandlerOptions<Name extends string, P extends Promised.AnySchema, S, A, R> extends Omit<
  Promised.ToolOptions<Name, P>,
  "compensate" | "probe"
> {
  /** The `compensate` of the contract, with typed parameters and the services of the handler. */
  readonly compensate?: (done: Promised.Done<Promised.OutputOf<P>>) => Effect.Effect<unknown, unknown, R>
  /** The `probe` of the contract, with typed parameters and the services of the handler. */
  readonly probe?: (
    done: Promised.Done<Promised.OutputOf<P>>
  ) => Effect.Effect<boolean | ReturnType<typeof Promised.contract.found<NoInfer<A>>>, unknown, R>
  /** Checks the value of the handler. Default: any value is accepted. */
  readonly result?: S
  readonly handler: (params: Promised.OutputOf<P>, context: HandlerContext) => Effect.Effect<A, unknown, R>
}

/**
 * Makes a tool from a function that returns an Effect of version 3. The tool uses the services of the Effect that makes it, so make it in
 * the layer of your service.
 *
 * A stop interrupts the handler as its contract allows; by default, not once its first `commit` has begun. We then wait for its finalizers until
 * the bound (`drain`). A typed error fails the call, and `failure` in the contract can name its `_tag`. Defects fail the call as well.
 * `compensate` may return an Effect.
 *
 * For `parameters` and `result`, pass `Schema.standardSchemaV1(schema)` or `JSONSchema.make(schema)`. The contract's `failure` also applies
 * to defects here. So if a handler can die after a side effect, list the harmless tags instead of writing `failure: "nothing"`.
 *
 * @category Plan and run
 * @since 0.1.0
 */
export const tool = <
  const Name extends string,
  A,
  R = never,
  P extends Promised.AnySchema = Promised.StandardSchema<{}>,
  S extends Promised.AnySchema | undefined = undefined
>(
  options: HandlerOptions<Name, P, S, A, R>
): Effect.Effect<
  Promised.Tool<Name, Promised.InputOf<P>, S extends Promised.AnySchema ? Promised.OutputOf<S> : A>,
  never,
  R
> =>
  Effect.map(Effect.runtime<R>(), (runtime): any => {
    const { handler, ...rest } = options
    checkIdentity(options.name, options.contract, options.parameters)
    return Promised.tool({
      ...(withEffects(runtime, rest) as unknown as Promised.ToolOptions<Name, P> & {
        readonly result: Promised.AnySchema
      }),
      contract: withEffects(runtime, options.contract),
      execute: async (params, context) => {
        const { ask, askResult, commit: _, fanout, signal, ...others } = context
        const stopped = new AbortController()
        const gate = { isPassed: false }
        const onStop = () => {
          if (isInterrupted(options.contract, gate.isPassed)) stopped.abort()
        }
        if (signal.aborted) onStop()
        signal.addEventListener("abort", onStop, { once: true })
        const given: HandlerContext = {
          ...others,
          ask: asFiber(ask),
          askResult: asFiber(askResult),
          commit: commitOf(context, gate, options.contract),
          fanout: asFiber(fanout)
        }
        const span = spanOf(context.runId)
        // the runtime may come from an uninterruptible region, such as the first step of `acquireRelease`
        const handled = Effect.interruptible(fromHere(Effect.suspend(() => handler(params, given))))
        const traced = span === undefined ? handled : Effect.withParentSpan(handled, span)
        const exit = await Runtime.runPromiseExit(runtime)(traced, { signal: stopped.signal })
        signal.removeEventListener("abort", onStop)
        return valueOf(exit, signal, options.contract)
      }
    })
  })

/** True if the contract lets a stop interrupt the handler now. */
const isInterrupted = (contract: Promised.Contract, isPastGate: boolean): boolean => {
  if (contract.effect === "none" || contract.interruption === "anywhere") return true
  return contract.interruption !== "never" && !isPastGate
}

/** Returns the value, or throws what the promise must reject with. */
const valueOf = <A>(exit: Exit.Exit<A, unknown>, signal: AbortSignal, contract?: Promised.Contract): A => {
  if (Exit.isSuccess(exit)) return exit.value
  if (signal.aborted && Cause.isInterruptedOnly(exit.cause)) throw signal.reason
  const { cause } = exit
  const error = Option.getOrElse(
    Option.orElse(typedError(cause, contract), () => Cause.dieOption(cause)),
    () => Cause.squash(cause)
  )
  // under a span, Effect wraps errors in proxies, but Toolscope recognises denials and stops by their identity
  throw Cause.originalError(error)
}

/** Picks the typed error to report. A "nothing happened" error must not hide another error or a defect. */
const typedError = (cause: Cause.Cause<unknown>, contract: Promised.Contract | undefined): Option.Option<unknown> => {
  const meanings = contract?.effect === "none" || typeof contract?.failure !== "object" ? {} : contract.failure
  const mayHaveActed = (error: unknown) =>
    !(error instanceof Promised.Refusal) &&
    !Object.entries(meanings).some(([tag, meaning]) => meaning === "nothing" && Predicate.isTagged(error, tag))
  return Option.orElse(Chunk.findFirst(Cause.failures(cause), mayHaveActed), () =>
    Cause.isDie(cause) ? Option.none() : Cause.failureOption(cause)
  )
}

/** Runs the Effects that `compensate` and `probe` return. Toolscope would otherwise report an undo that never ran. */
const withEffects = <T extends object, R>(runtime: Runtime.Runtime<R>, options: T): T => {
  const running = (callback: (done: unknown) => unknown) => async (done: unknown) => {
    const result = await callback(done)
    // an `Option` is an Effect too, but `None` does not mean that the callback has failed
    if (!Effect.isEffect(result) || Option.isOption(result)) return result
    return valueOf(await Runtime.runPromiseExit(runtime)(fromHere(result as Effect.Effect<unknown, unknown, R>)), never)
  }
  const callbacks = Object.entries({ ...options }).filter(
    ([name, value]) => ["compensate", "probe"].includes(name) && typeof value === "function"
  )
  return callbacks.reduce((all, [name, value]) => ({ ...all, [name]: running(value as never) }), options)
}

const commitOf =
  (
    { commit, signal }: Promised.ExecuteContext,
    gate: { isPassed: boolean },
    contract: Promised.Contract
  ): HandlerContext["commit"] =>
  <A, E, R>(effect: (key: string) => Effect.Effect<A, E, R>, options: Promised.CommitOptions<A> = {}) =>
    Effect.flatMap(Effect.runtime<R>(), (runtime) =>
      Effect.uninterruptible(
        Effect.async<A, E>((resume) => {
          let failure: Exit.Exit<A, E> | undefined
          // a failure must reject, so that the gate knows about it
          const begin = async (key: string) => {
            gate.isPassed = true
            const exit = await Runtime.runPromiseExit(runtime)(fromHere(Effect.suspend(() => effect(key))))
            if (Exit.isSuccess(exit)) return exit.value
            failure = exit
            throw Option.getOrElse(typedError(exit.cause, contract), () => new Died(exit.cause))
          }
          asFiber(commit)(begin, withEffects(runtime, options)).then(
            (value) => {
              resume(Effect.succeed(value))
            },
            (rejection: unknown) => {
              if (failure !== undefined) resume(failure)
              else if (signal.aborted && rejection === signal.reason) resume(Effect.interrupt)
              else resume(isDefect(rejection) ? Effect.die(rejection) : Effect.fail(rejection as E))
            }
          )
        })
      )
    )

/** Marks a defect of a commit in the log, so that a replay does not turn it into an error that the handler retries. */
class Died extends Error {
  readonly _tag = "CommitDied"

  constructor(cause: Cause.Cause<unknown>) {
    super(Cause.prettyErrors(cause)[0]?.message)
  }
}

/** Whether the gate has refused a commit, or has replayed one that died. */
const isDefect = (rejection: unknown): boolean =>
  rejection instanceof TypeError || ["CallError", "CommitDied"].some((tag) => Predicate.isTagged(rejection, tag))

const never = new AbortController().signal

// ---- asynchronous contexts

// `@toolscope/promise` recognises nested commits by their asynchronous context. Effect's scheduler resumes a fiber in the
// context of whichever fiber woke it, so each fiber carries the context in which its handler or commit began.

type Enter = <A>(call: () => A) => A

const CurrentContext = FiberRef.unsafeMake<Enter | undefined>(undefined)

const { process } = globalThis as { readonly process?: Partial<NodeJS.Process> }
const hooks = process?.getBuiltinModule?.("node:async_hooks")

const fromHere = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.locally(effect, CurrentContext, hooks?.AsyncLocalStorage.snapshot())

/** Calls a function in the asynchronous context of the current fiber. */
const asFiber = <F extends (...given: ReadonlyArray<any>) => unknown>(call: F): F =>
  ((...given) => {
    const enter = Option.getOrUndefined(Fiber.getCurrentFiber())?.getFiberRef(CurrentContext)
    return enter === undefined ? call(...given) : enter(() => call(...given))
  }) as F
