/**
 * Promises as tools. A stop aborts the signal of the promise, but the fiber that waits for the promise cannot be
 * interrupted. Only the time limit `drain` ends that wait: the attempt is then left behind.
 *
 * The handler's other functions use promises too: `commit` (the *gate*, which lets no write begin after a stop), undos,
 * questions, and *probes*, which check whether a write has happened.
 */
import * as Cause from "effect/Cause"
import type * as Context from "effect/Context"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import type { Attempt } from "../../Attempt.ts"
import { CallError, ContractViolation, type Denied, isCallError, Rejected } from "../../CallError.ts"
import type { Done } from "../../Contract.ts"
import type { AnySchema, Value } from "../data/json/codec.ts"
import { withRequestId } from "../data/requestId.ts"
import { type QuestionOptions, type Running, currentRunningAttempt } from "./running.ts"
import { isOwnRefusal } from "../data/refusal.ts"
import { callUndoOrProbe } from "./callUndoOrProbe.ts"

/**
 * The second argument of a promise tool.
 *
 * @since 0.1.0
 */
export interface PromiseContext extends Omit<Attempt, "stopping" | "onStop" | "reached" | "timedOut"> {
  /**
   * Aborts when the attempt must stop; its `reason` is the reason of the stop. Toolscope then waits for the promise, up
   * to the option `drain`. An `abort` listener must not throw, because Node treats that as an uncaught exception.
   */
  readonly signal: AbortSignal
  /**
   * Makes a commit, as `Commit.run` does, for a contract with `commit: "marked"`. After a stop, the effect does not start, and
   * the promise rejects with the reason of the stop. To run a fan-out inside the effect, use the effect's `services`
   * argument, not the handler's. Otherwise a replay, which skips the effect, could give that fan-out's result to a
   * later one.
   */
  readonly commit: PromiseCommit
  /**
   * Asks a person; see `Question.ask`. Rejects with the reason of a stop, or with a `CallError` (`Denied`) if the
   * person refuses. If the handler lets that error through, the call is `Denied`.
   */
  readonly ask: PromiseAsk["ask"]
  /** Asks as `ask` does, but returns a refusal as a value, so that the handler can continue without an answer. */
  readonly askResult: PromiseAsk["askResult"]
  /**
   * The services that this attempt runs with. An Effect that is run with them
   * (`Effect.runPromiseWith(services)(effect)`) is part of the attempt: fan-outs inside it stop when the attempt does,
   * and their effects and costs count as its own.
   */
  readonly services: Context.Context<never>
  /**
   * Whether a log stores this attempt. If so, a replay skips its finished commits, so the effect of a commit must not
   * call `commit` or `ask`.
   */
  readonly isStored: boolean
}

/** The running attempt and its fiber's services. We pass on all services, even though promise tools declare none. */
const currentAttemptAndServices = Effect.zip(currentRunningAttempt, Effect.context())

export const promiseHandler =
  (
    execute: (params: never, context: PromiseContext) => PromiseLike<unknown>,
    mapRejection?: (rejection: unknown) => unknown
  ) =>
  (params: never): Effect.Effect<unknown, unknown> =>
    Effect.flatMap(currentAttemptAndServices, ([attempt, services]) =>
      Effect.callback<unknown, unknown>((resume) => {
        const questions = new OpenQuestions(attempt, services)
        const onResolve = (value: unknown) => {
          questions.withdrawAll()
          resume(Effect.succeed(value))
        }
        const onReject = (rejection: unknown) => {
          questions.withdrawAll()
          // The promise obeyed its signal. Treat that as an interruption: it does not say what had happened by then.
          const obeyedStop = attempt.signal.reason !== undefined && isAbort(rejection, attempt.signal.reason)
          if (obeyedStop) resume(Effect.interrupt)
          else if (isRuntimeRejection(rejection)) resume(Effect.die(rejection))
          else resume(Effect.suspend(() => Effect.fail(toToolError(rejection, mapRejection))))
        }
        // Attach the handlers in the same synchronous step as the call. An unhandled rejection would end the process.
        try {
          Promise.resolve(execute(params, makePromiseContext(attempt, services, questions))).then(onResolve, onReject)
        } catch (defect) {
          onReject(defect)
        }
      })
    )

/** We keep no reference to this object, so the garbage collector can free its unused parts while the call waits. */
const makePromiseContext = (
  attempt: Running,
  services: Context.Context<never>,
  questions: OpenQuestions
): PromiseContext =>
  withRequestId<Omit<PromiseContext, "requestId">>({
    runId: attempt.runId,
    epoch: attempt.epoch,
    call: attempt.call,
    attempt: attempt.attempt,
    idempotencyKey: attempt.idempotencyKey,
    onBound: attempt.onBound,
    spend: attempt.spend,
    progress: attempt.progress,
    signal: attempt.signal.abort,
    commit: makePromiseCommit(attempt, services),
    ask: (options) => suppressUnhandledRejection(questions.ask(options).then(answerOrThrow)),
    askResult: (options) => suppressUnhandledRejection(questions.ask(options)),
    services,
    isStored: attempt.isStored
  })

const toToolError = (rejection: unknown, mapRejection?: (rejection: unknown) => unknown): unknown => {
  if (isCallError(rejection) || isOwnRefusal(rejection)) return rejection
  return mapRejection ? mapRejection(rejection) : new CallError({ reason: new Rejected({ error: rejection }) })
}

/** Prevents an unhandled rejection if the handler does not await the promise. The report lists the effect or question anyway. */
const suppressUnhandledRejection = <A>(promise: Promise<A>): Promise<A> => {
  promise.catch(() => {})
  return promise
}

/** Whether this rejection is the abort itself: the reason of the signal, or an error that a library made of it. */
const isAbort = (rejection: unknown, reason: unknown): boolean => {
  try {
    if (rejection === reason) return true
    return rejection instanceof Error && (rejection.name === "AbortError" || rejection.cause === reason)
  } catch {
    return false
  }
}

// ---- the gate

/**
 * The facts about an effect that its undo and its probe receive. `value` is present if the effect returned one.
 */
export interface PromiseDone<out A = unknown> {
  readonly key: string
  /**
   * `key` as a UUID: the `requestId` of the effect.
   *
   * @since 0.4.0
   */
  readonly requestId: string
  readonly params: unknown
  readonly value?: A
  /**
   * Only a probe gets this: the latest time at which the call can have sent a request, in milliseconds since 1970.
   *
   * @since 0.9.0
   */
  readonly sentAt?: number
  /**
   * Aborts when Toolscope gives up on this undo or probe, as at its time limit. Read it by its name: a spread does not copy it.
   *
   * @since 0.12.0
   */
  readonly signal?: AbortSignal
}

export interface PromiseCommitOptions<in A> {
  /**
   * Undoes this effect, by its key. Must also work if nothing had happened. Default: the `compensate` of the contract.
   */
  readonly compensate?: (done: PromiseDone<A>) => unknown
  /** Finds out whether the effect happened, if its end leaves that in doubt. Default: the `probe` of the contract. */
  readonly probe?: (done: PromiseDone<A>) => boolean | PromiseLike<boolean>
  /**
   * Treats the effect as in doubt after this time. Toolscope still waits for it, up to the option `drain`. Default: no
   * limit.
   */
  readonly timeout?: Duration.Input
}

export type PromiseCommit = <A>(
  effect: (key: string, services: Context.Context<never>) => A | PromiseLike<A>,
  options?: PromiseCommitOptions<A>
) => Promise<A>

/** Calls a function at once, and returns its result as an Effect that nothing can interrupt. */
const startUninterruptibly = <A>(call: () => A | PromiseLike<A>): Effect.Effect<A, unknown> => {
  try {
    const exitPromise = Promise.resolve(call()).then(
      (value): Exit.Exit<A, unknown> => Exit.succeed(value),
      (rejection: unknown) => Exit.fail(rejection)
    )
    return Effect.uninterruptible(
      Effect.callback<A, unknown>((resume) => {
        void exitPromise.then(resume)
      })
    )
  } catch (thrown) {
    return Effect.fail(thrown)
  }
}

/**
 * Converts the argument of an undo or a probe for a promise function. Copies the getter `sentAt` without reading it,
 * because a recovery tracks whether the probe itself reads it.
 */
export const toPromiseDone = (done: Done): PromiseDone<never> => {
  const { key, params, requestId, value } = done
  const plain = { key, requestId, params, ...(Option.isSome(value) ? { value: value.value as never } : {}) }
  const sentAt = Object.getOwnPropertyDescriptor(done, "sentAt")
  return sentAt === undefined ? plain : Object.defineProperty(plain, "sentAt", sentAt)
}

/** Makes the gate for one attempt. After a stop, the gate rejects with the reason of the stop. */
const makePromiseCommit =
  (attempt: Running, context: Context.Context<never>): PromiseCommit =>
  <A>(
    effect: (key: string, services: Context.Context<never>) => A | PromiseLike<A>,
    options: PromiseCommitOptions<A> = {}
  ) => {
    const { compensate, probe, timeout } = options
    const committed = attempt.commit((key, services) => startUninterruptibly(() => effect(key, services)), {
      ...(compensate === undefined ? {} : { compensate: (done) => callUndoOrProbe(compensate, toPromiseDone(done)) }),
      ...(probe === undefined ? {} : { probe: (done) => callUndoOrProbe(probe, toPromiseDone(done)) }),
      ...(timeout === undefined ? {} : { timeout })
    })
    const promise = new Promise<A>((resolve, reject: (reason: unknown) => void) => {
      Effect.runForkWith(context)(committed).addObserver((exit) => {
        if (exit._tag === "Success") resolve(exit.value as A)
        else if (Cause.hasInterruptsOnly(exit.cause)) reject(attempt.signal.reason)
        else reject(toCommitRejection(exit.cause))
      })
    })
    return suppressUnhandledRejection(promise)
  }

const toCommitRejection = (cause: Cause.Cause<unknown>): unknown => {
  const error = Cause.squash(cause)
  if (isCallError(error) && ["NotRepeated", "TimedOut"].includes(error.reason._tag)) runtimeRejections.add(error)
  return error
}

// ---- questions

interface PromiseAsk {
  readonly ask: <S extends AnySchema>(options: QuestionOptions<S>) => Promise<Value<S>>
  readonly askResult: <S extends AnySchema>(options: QuestionOptions<S>) => Promise<Result.Result<Value<S>, Denied>>
}

const runtimeRejections = new WeakSet<object>()

/** Whether a person or the gate refused, or the gate timed out. Such an error is not the tool's own answer. */
const isRuntimeRejection = (u: unknown): boolean => typeof u === "object" && u !== null && runtimeRejections.has(u)

/** The open questions of one attempt. */
class OpenQuestions {
  private readonly attempt: Running
  private readonly services: Context.Context<never>
  private questionFibers: Set<Fiber.Fiber<unknown, unknown>> | undefined

  constructor(attempt: Running, services: Context.Context<never>) {
    this.attempt = attempt
    this.services = services
  }

  ask(options: QuestionOptions<AnySchema>): Promise<Result.Result<any, Denied>> {
    const { attempt, services } = this
    const questionFibers = (this.questionFibers ??= new Set())
    return new Promise((resolve, reject: (reason: unknown) => void) => {
      const fiber = Effect.runForkWith(services)(attempt.ask(options))
      questionFibers.add(fiber)
      fiber.addObserver((exit) => {
        questionFibers.delete(fiber)
        if (exit._tag === "Success") resolve(exit.value)
        else if (Cause.hasInterruptsOnly(exit.cause)) reject(attempt.signal.reason ?? handlerEndedError())
        else reject(Cause.squash(exit.cause))
      })
    })
  }

  /** Withdraws the questions that are still open. Call this when the handler has ended. */
  withdrawAll(): void {
    for (const fiber of this.questionFibers ?? []) fiber.interruptUnsafe()
  }
}

const answerOrThrow = (answer: Result.Result<any, Denied>): any => {
  if (Result.isSuccess(answer)) return answer.success
  const refusal = new CallError({ reason: answer.failure })
  runtimeRejections.add(refusal)
  throw refusal
}

/** For a question that is withdrawn because its handler has ended. */
const handlerEndedError = () => new CallError({ reason: new ContractViolation({ rule: "hasEnded" }) })
