/**
 * Carries out a behaviour, and records every step. Both kinds of tools share one interpreter: a promise tool runs in a detached fiber that only
 * its signal can interrupt, so it uses virtual time too.
 */
import { type Attempt, CallError, Commit, type Contract, Question, type Tool } from "@toolscope/core"
import * as ContractRules from "@toolscope/core/internal/shared/contractRules"
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Scheduler from "effect/Scheduler"
import * as Schema from "effect/Schema"
import * as Ledger from "../../Ledger.ts"
import { type Behaviour, behaviourForAttempt, Broken, toMillis, Refused, type Script, type Step } from "./behaviour.ts"
import { type RunAtGate, makeEffectGate, makePromiseGate } from "./pass.ts"
import { answerProbe, performUndo } from "./undo.ts"

type ZooError = Refused | Broken
type AttemptInfo = Pick<Attempt.Attempt, "runId" | "call" | "attempt" | "idempotencyKey" | "spend">

/** The state of one attempt, or of one branch of it. */
interface AttemptState {
  readonly attemptInfo: AttemptInfo
  readonly behaviour: Behaviour
  readonly contract: Contract.Contract
  readonly writeRecord: Ledger.Writer
  readonly runAtGate: RunAtGate
  readonly isStopped: () => boolean
  /** The idempotency key for writes: the key of the attempt or, at the gate, of the effect. */
  readonly key: string
  /** True for a parallel branch, detached work or a step at the gate. Its end is not the end of the handler. */
  readonly isBranch: boolean
  /** True if the handler has ended by itself, so that a later stop has no effect. */
  hasEnded: boolean
}

const beginAttempt = (
  script: Script,
  contract: Contract.Contract,
  attemptInfo: AttemptInfo,
  more: Pick<AttemptState, "isStopped" | "runAtGate">
): AttemptState => {
  const writeRecord = Ledger.writerFor(attemptInfo)
  writeRecord("began")
  const behaviour = behaviourForAttempt(script, attemptInfo.attempt)
  if (behaviour.spend !== undefined) attemptInfo.spend(behaviour.spend)
  return {
    ...more,
    attemptInfo,
    behaviour,
    contract,
    writeRecord,
    key: attemptInfo.idempotencyKey,
    isBranch: false,
    hasEnded: false
  }
}

const wait = (time: number | string | undefined): Effect.Effect<void> => {
  const millis = toMillis(time)
  return millis === 0 ? Effect.void : Effect.sleep(millis)
}

const describeAttempt = ({ attemptInfo }: AttemptState, what: string): string =>
  `${attemptInfo.call} attempt ${attemptInfo.attempt} ${what}`

/** If the behaviour is a `throw` without a delay, throws now, before the handler returns. */
const throwIfImmediate = (state: AttemptState): void => {
  const { behaviour } = state
  if (behaviour.then === "throw" && toMillis(behaviour.after) === 0) {
    const text = describeAttempt(state, "threw")
    state.writeRecord("ended", { error: text })
    throw new Error(text)
  }
}

/** Writes the record and ends in one step, so that no other fiber can come between. */
const recordEnd = <A, E>(state: AttemptState, result: Effect.Effect<A, E>, error?: string): Effect.Effect<A, E> =>
  Effect.provideService(
    Effect.suspend(() => {
      state.hasEnded = true
      if (!state.isBranch) state.writeRecord("ended", error === undefined ? {} : { error })
      return result
    }),
    Scheduler.PreventSchedulerYield,
    true
  )

const performStep = (step: Step, state: AttemptState): Effect.Effect<Schema.Json, ZooError> => {
  const act = Effect.suspend(() => performStepNow(step, state))
  return toMillis(step.after) === 0 ? act : Effect.andThen(wait(step.after), act)
}

const performStepNow = (step: Step, state: AttemptState): Effect.Effect<Schema.Json, ZooError> => {
  const { attemptInfo } = state
  const value = step.value ?? `${attemptInfo.call}#${attemptInfo.attempt}`
  const performNextStep = () =>
    step.next === undefined ? recordEnd(state, Effect.succeed(value)) : performStep(step.next, state)
  switch (step.then) {
    case "answer":
      return recordEnd(state, Effect.succeed(value))
    case "refuse":
    case "fail": {
      const text = describeAttempt(state, step.then === "refuse" ? "refused" : "failed")
      return recordEnd(state, Effect.fail(new (step.then === "refuse" ? Refused : Broken)({ message: text })), text)
    }
    case "die":
    case "throw": {
      const text = describeAttempt(state, step.then === "die" ? "died" : "threw")
      return recordEnd(state, Effect.die(new Error(text)), text)
    }
    case "interrupt":
      return recordEnd(state, Effect.interrupt)
    case "malformed":
      return recordEnd(state, Effect.succeed((() => "a function is no JSON") as never))
    case "twice":
      return recordEnd(
        state,
        Effect.callback<Schema.Json>((resume) => {
          resume(Effect.succeed(value))
          resume(Effect.succeed("a second answer"))
        })
      )
    case "flood":
      return recordEnd(
        state,
        Effect.sync(() => Array.from({ length: step.items ?? 10_000 }, (_, i) => `item ${i} of ${attemptInfo.call}`))
      )
    case "never":
      return Effect.never
    case "commit":
      if (isTombstoned(state.key)) {
        state.writeRecord("refused", { key: state.key })
        const text = describeAttempt(state, "came after its undo")
        return recordEnd(state, Effect.fail(new Refused({ message: text })), text)
      }
      state.writeRecord("committed", { key: state.key })
      return performNextStep()
    case "gate":
      return Effect.flatMap(passGate(step, state), performNextStep)
    case "ask": {
      const { expires, must: isAnswerRequired, times = 1 } = step
      const questions = Array.from({ length: times }, (_, i): Effect.Effect<unknown> => {
        const options = {
          prompt: `${attemptInfo.call} asks for number ${i + 1}`,
          schema: Schema.Finite,
          ...(expires === undefined ? {} : { expires: toMillis(expires) })
        }
        return isAnswerRequired === true ? Question.ask(options) : Question.askResult(options)
      })
      return Effect.flatMap(Effect.all(questions, { concurrency: "unbounded" }), performNextStep)
    }
    case "beside": {
      const { does = { then: "commit" }, next = { then: "answer" } } = step
      const branches = [performStep(does, makeBranch(state)), performStep(next, makeBranch(state))] as const
      return Effect.flatMap(Effect.all(branches, { concurrency: "unbounded" }), ([, value]) =>
        recordEnd(state, Effect.succeed(value))
      )
    }
    case "detach": {
      const { does = { ...(step.for === undefined ? {} : { after: step.for }), then: "commit" } } = step
      const writeRecord: Ledger.Writer = (what, more) => {
        state.writeRecord(what, { ...more, detached: true })
      }
      forkDetached(performStep(does, { ...makeBranch(state), writeRecord }))
      return performNextStep()
    }
    case "block":
      blockEventLoop(toMillis(step.for))
      return performNextStep()
  }
}

const makeBranch = (state: AttemptState): AttemptState => ({ ...state, isBranch: true, hasEnded: false })

/** Whether the effect with this key has been undone. The simulated service refuses a commit that arrives after its undo. */
const isTombstoned = (key: string): boolean => {
  const { records } = Ledger.current()
  return records.some(({ what }) => what === "undone") && Ledger.world(records).tombstones.has(key)
}

/** Runs a step at the gate, if the runtime admits it. Its records carry the key of the effect. */
const passGate = (step: Step, state: AttemptState): Effect.Effect<unknown, ZooError> => {
  const { behaviour, contract, attemptInfo } = state
  // the runtime waits for everything that passes the gate, so these records are not detached
  const writeRecord = Ledger.writerFor(attemptInfo)
  const { probe, undo: undoScript } = behaviour
  const passesUndoToGate = contract.effect !== "none" && contract.compensate === "atCommit"
  const hasContractProbe = contract.effect !== "none" && contract.probe !== undefined
  return state.runAtGate(
    (key) => {
      writeRecord("committing", { key, ...(state.isStopped() ? { stopped: true } : {}) })
      return performAtGate(step, { ...makeBranch(state), key, writeRecord })
    },
    {
      ...(step.timeout === undefined ? {} : { timeout: toMillis(step.timeout) }),
      ...(passesUndoToGate ? { compensate: ({ key }) => performUndo(undoScript, key, writeRecord) } : {}),
      ...(probe === undefined || hasContractProbe ? {} : { probe: ({ key }) => answerProbe(probe, key) })
    }
  )
}

const performAtGate = (step: Step, state: AttemptState): Effect.Effect<Schema.Json, ZooError> => {
  const clock = Context.get(Fiber.getCurrent()!.context, Clock.Clock)
  const deadline = step.timeout === undefined ? Infinity : clock.currentTimeMillisUnsafe() + toMillis(step.timeout)
  return Effect.onExit(performStep(step.does ?? { then: "commit" }, state), (exit) =>
    Effect.sync(() => {
      const hasTimedOut = clock.currentTimeMillisUnsafe() >= deadline
      const wasInterrupted = Exit.isFailure(exit) && Cause.hasInterruptsOnly(exit.cause)
      // "cut" records that something other than the step itself or its own timeout interrupted the effect
      const wasCutOff = wasInterrupted && !state.hasEnded && !hasTimedOut
      state.writeRecord(wasCutOff ? "cut" : "concluded", { key: state.key })
    })
  )
}

const forkDetached = <A, E>(effect: Effect.Effect<A, E>, options?: Effect.RunOptions): Fiber.Fiber<A, E> =>
  Effect.runForkWith(Fiber.getCurrent()!.context)(effect, options)

const blockEventLoop = (millis: number): void => {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, millis)
}

/** Runs the behaviour, and reacts to a stop: `deaf` ignores it, otherwise `onStop` decides. Default: end. */
const performUntilStopped = (
  state: AttemptState,
  handlerKind: "effect" | "promise"
): Effect.Effect<Schema.Json, ZooError> => {
  const { behaviour } = state
  const body = Effect.onExit(performStep(behaviour, state), (exit) =>
    Effect.sync(() => {
      // an error of a parallel branch or of the gate ends the handler without a record, so we write one here
      if (state.hasEnded || Exit.isSuccess(exit) || Cause.hasInterruptsOnly(exit.cause)) return
      state.hasEnded = true
      // Record the same error as the report, which prefers an error that may have changed something.
      // A promise rejects with only one error, so for a promise tool we record the first.
      const errors =
        handlerKind === "promise" ? [] : exit.cause.reasons.filter(Cause.isFailReason).map(({ error }) => error)
      const error =
        errors.find((candidate) => ContractRules.mayHaveActed(state.contract, candidate)) ?? Cause.squash(exit.cause)
      // a denial is not an error of the handler
      if (error instanceof CallError.CallError && error.reason._tag === "Denied") return state.writeRecord("ended")
      state.writeRecord("ended", { error: error instanceof Error ? error.message : String(error) })
    })
  )
  if (behaviour.deaf === true) return Effect.uninterruptible(body)
  const { after, then = "end" } = behaviour.onStop ?? {}
  const reactToStop = Effect.suspend((): Effect.Effect<unknown, ZooError> => {
    switch (then) {
      case "commit":
        state.writeRecord("committed", { key: state.key })
        break
      case "gate":
        state.writeRecord("aborted")
        return passGate({ then: "gate" }, state)
      case "fail":
      case "die": {
        const error = describeAttempt(state, then === "fail" ? "failed as it was stopped" : "died as it was stopped")
        state.writeRecord("aborted", { error })
        return then === "fail" ? Effect.fail(new Broken({ message: error })) : Effect.die(new Error(error))
      }
      case "never":
        return Effect.never
    }
    state.writeRecord("aborted")
    return Effect.void
  })
  return Effect.onInterrupt(body, () => (state.hasEnded ? Effect.void : Effect.andThen(wait(after), reactToStop)))
}

/** Adds a finalizer to the scope of the attempt. It runs after the handler and cannot change its result. */
const addCleanupFinalizer = (state: AttemptState): Effect.Effect<void> => {
  const { cleanup } = state.behaviour
  if (cleanup === undefined) return Effect.void
  const finalizer = Effect.suspend((): Effect.Effect<unknown> => {
    if (cleanup.then === "never") return Effect.never
    if (cleanup.then === "gate") {
      state.writeRecord("cleaned")
      return Effect.orDie(passGate({ then: "gate" }, state))
    }
    const shouldDie = cleanup.then === "die"
    const error = describeAttempt(state, "died in its cleanup")
    state.writeRecord("cleaned", shouldDie ? { error } : {})
    return shouldDie ? Effect.die(new Error(error)) : Effect.void
  })
  // every attempt has a scope, even if the type of the handler does not mention it
  return Effect.addFinalizer(() => Effect.andThen(wait(cleanup.after), finalizer)) as Effect.Effect<void>
}

/** The handler of an Effect tool. */
export const makeEffectHandler =
  (contract: Contract.Contract, getCurrentAttempt: () => Attempt.Attempt) =>
  (script: Script): Effect.Effect<Schema.Json, ZooError> => {
    const attempt = getCurrentAttempt()
    const isStopped = () => attempt.stopping() !== undefined
    const state = beginAttempt(script, contract, attempt, { isStopped, runAtGate: makeEffectGate(Commit.run) })
    throwIfImmediate(state)
    return Effect.andThen(addCleanupFinalizer(state), performUntilStopped(state, "effect"))
  }

/** The function of a promise tool. */
export const makePromiseHandler =
  (contract: Contract.Contract) =>
  (script: Script, { commit, signal, ...attemptInfo }: Tool.PromiseContext): Promise<Schema.Json> => {
    const isStopped = () => signal.aborted
    const state = beginAttempt(script, contract, attemptInfo, { isStopped, runAtGate: makePromiseGate(commit, signal) })
    const { behaviour } = state
    throwIfImmediate(state)
    const worker = forkDetached(performUntilStopped(state, "promise"), behaviour.deaf === true ? {} : { signal })
    return new Promise((resolve, reject) => {
      worker.addObserver((exit) => {
        if (Exit.isSuccess(exit)) {
          resolve(exit.value)
          if (behaviour.then === "twice") resolve("a second answer")
        } else if (Cause.hasInterruptsOnly(exit.cause)) {
          if (signal.aborted && behaviour.onStop?.then === "answer")
            resolve(`${attemptInfo.call}#${attemptInfo.attempt}`)
          else reject(new DOMException("This operation was aborted", "AbortError"))
        } else {
          const reason = exit.cause.reasons.find((r) => !Cause.isInterruptReason(r))!
          reject(Cause.isFailReason(reason) ? reason.error : Cause.isDieReason(reason) ? reason.defect : reason)
        }
      })
    })
  }
