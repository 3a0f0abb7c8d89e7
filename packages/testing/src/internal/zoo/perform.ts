/**
 * Carries out a behaviour, and records every step. Both kinds of tools share one interpreter: a promise tool runs in a detached fiber that only
 * its signal can interrupt, so it uses virtual time too.
 */
import { type Attempt, CallError, Commit, Contract, Question, type Tool } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Scheduler from "effect/Scheduler"
import * as Schema from "effect/Schema"
import * as Ledger from "../../Ledger.ts"
import { type Behaviour, behaviourOf, Broken, millisOf, Refused, type Script, type Step } from "./behaviour.ts"
import { type Pass, passOf, passPromise } from "./pass.ts"
import { answerProbe, undo } from "./undo.ts"

type Errors = Refused | Broken
type Info = Pick<Attempt.Attempt, "runId" | "call" | "attempt" | "idempotencyKey" | "spend">

interface Scene {
  readonly info: Info
  readonly behaviour: Behaviour
  readonly contract: Contract.Contract
  readonly write: Ledger.Writer
  readonly pass: Pass
  readonly isStopped: () => boolean
  /** The idempotency key for writes: the key of the attempt or, at the gate, of the effect. */
  readonly key: string
  /** True for a part of the handler, whose end is not the end of the handler. */
  readonly isPart: boolean
  /** True if the handler has ended by itself, so that a later stop has no effect. */
  ended: boolean
}

const sceneOf = (
  script: Script,
  contract: Contract.Contract,
  info: Info,
  more: Pick<Scene, "isStopped" | "pass">
): Scene => {
  const write = Ledger.writerFor(info)
  write("began")
  const behaviour = behaviourOf(script, info.attempt)
  if (behaviour.spend !== undefined) info.spend(behaviour.spend)
  return { ...more, info, behaviour, contract, write, key: info.idempotencyKey, isPart: false, ended: false }
}

const wait = (time: number | string | undefined): Effect.Effect<void> => {
  const millis = millisOf(time)
  return millis === 0 ? Effect.void : Effect.sleep(millis)
}

const message = ({ info }: Scene, what: string): string => `${info.call} attempt ${info.attempt} ${what}`

/** Runs a `throw` without a delay before the handler returns. */
const throwAtOnce = (on: Scene): void => {
  const { behaviour } = on
  if (behaviour.then === "throw" && millisOf(behaviour.after) === 0) {
    const text = message(on, "threw")
    on.write("ended", { error: text })
    throw new Error(text)
  }
}

/** Writes the record and ends in one step, so that no other fiber can come between. */
const end = <A, E>(on: Scene, result: Effect.Effect<A, E>, error?: string): Effect.Effect<A, E> =>
  Effect.provideService(
    Effect.suspend(() => {
      on.ended = true
      if (!on.isPart) on.write("ended", error === undefined ? {} : { error })
      return result
    }),
    Scheduler.PreventSchedulerYield,
    true
  )

const perform = (step: Step, on: Scene): Effect.Effect<Schema.Json, Errors> => {
  const act = Effect.suspend(() => performNow(step, on))
  return millisOf(step.after) === 0 ? act : Effect.andThen(wait(step.after), act)
}

const performNow = (step: Step, on: Scene): Effect.Effect<Schema.Json, Errors> => {
  const { info } = on
  const value = step.value ?? `${info.call}#${info.attempt}`
  const goOn = () => (step.next === undefined ? end(on, Effect.succeed(value)) : perform(step.next, on))
  switch (step.then) {
    case "answer":
      return end(on, Effect.succeed(value))
    case "refuse":
    case "fail": {
      const text = message(on, step.then === "refuse" ? "refused" : "failed")
      return end(on, Effect.fail(new (step.then === "refuse" ? Refused : Broken)({ message: text })), text)
    }
    case "die":
    case "throw": {
      const text = message(on, step.then === "die" ? "died" : "threw")
      return end(on, Effect.die(new Error(text)), text)
    }
    case "interrupt":
      return end(on, Effect.interrupt)
    case "malformed":
      return end(on, Effect.succeed((() => "a function is no JSON") as never))
    case "twice":
      return end(
        on,
        Effect.callback<Schema.Json>((resume) => {
          resume(Effect.succeed(value))
          resume(Effect.succeed("a second answer"))
        })
      )
    case "flood":
      return end(
        on,
        Effect.sync(() => Array.from({ length: step.items ?? 10_000 }, (_, i) => `item ${i} of ${info.call}`))
      )
    case "never":
      return Effect.never
    case "commit":
      if (isTombstoned(on.key)) {
        on.write("refused", { key: on.key })
        const text = message(on, "came after its undo")
        return end(on, Effect.fail(new Refused({ message: text })), text)
      }
      on.write("committed", { key: on.key })
      return goOn()
    case "gate":
      return Effect.flatMap(throughGate(step, on), goOn)
    case "ask": {
      const { expires, must, times = 1 } = step
      const asked = Array.from({ length: times }, (_, i): Effect.Effect<unknown> => {
        const options = {
          prompt: `${info.call} asks for number ${i + 1}`,
          schema: Schema.Finite,
          ...(expires === undefined ? {} : { expires: millisOf(expires) })
        }
        return must === true ? Question.ask(options) : Question.askResult(options)
      })
      return Effect.flatMap(Effect.all(asked, { concurrency: "unbounded" }), goOn)
    }
    case "beside": {
      const { does = { then: "commit" }, next = { then: "answer" } } = step
      const parts = [perform(does, partOf(on)), perform(next, partOf(on))] as const
      return Effect.flatMap(Effect.all(parts, { concurrency: "unbounded" }), ([, value]) =>
        end(on, Effect.succeed(value))
      )
    }
    case "detach": {
      const { does = { ...(step.for === undefined ? {} : { after: step.for }), then: "commit" } } = step
      const write: Ledger.Writer = (what, more) => {
        on.write(what, { ...more, detached: true })
      }
      detached(perform(does, { ...partOf(on), write }))
      return goOn()
    }
    case "block":
      block(millisOf(step.for))
      return goOn()
  }
}

const partOf = (on: Scene): Scene => ({ ...on, isPart: true, ended: false })

/** Has the effect with this key been undone? Then the world refuses it. */
const isTombstoned = (key: string): boolean => {
  const { records } = Ledger.current()
  return records.some(({ what }) => what === "undone") && Ledger.world(records).tombstones.has(key)
}

/** Runs a step at the gate, if the runtime admits it. Its records carry the key of the effect. */
const throughGate = (step: Step, on: Scene): Effect.Effect<unknown, Errors> => {
  const { behaviour, contract, info } = on
  // the runtime waits for everything that passes the gate, so these records are not detached
  const write = Ledger.writerFor(info)
  const { probe, undo: undone } = behaviour
  return on.pass(
    (key) => {
      write("committing", { key, ...(on.isStopped() ? { stopped: true } : {}) })
      return atGate(step, { ...partOf(on), key, write })
    },
    {
      ...(step.timeout === undefined ? {} : { timeout: millisOf(step.timeout) }),
      ...(contract.effect !== "none" && contract.compensate === "atCommit"
        ? { compensate: ({ key }) => undo(undone, key, write) }
        : {}),
      ...(probe === undefined || (contract.effect !== "none" && contract.probe !== undefined)
        ? {}
        : { probe: ({ key }) => answerProbe(probe, key) })
    }
  )
}

const atGate = (step: Step, on: Scene): Effect.Effect<Schema.Json, Errors> => {
  const clock = Context.get(Fiber.getCurrent()!.context, Clock.Clock)
  const end = step.timeout === undefined ? Infinity : clock.currentTimeMillisUnsafe() + millisOf(step.timeout)
  return Effect.onExit(perform(step.does ?? { then: "commit" }, on), (exit) =>
    Effect.sync(() => {
      const isUp = clock.currentTimeMillisUnsafe() >= end
      const isCut = !on.ended && !isUp && Exit.isFailure(exit) && Cause.hasInterruptsOnly(exit.cause)
      on.write(isCut ? "cut" : "concluded", { key: on.key })
    })
  )
}

const detached = <A, E>(effect: Effect.Effect<A, E>, options?: Effect.RunOptions): Fiber.Fiber<A, E> =>
  Effect.runForkWith(Fiber.getCurrent()!.context)(effect, options)

const block = (millis: number): void => {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, millis)
}

/** Runs the behaviour, and reacts to a stop: `deaf` ignores it, otherwise `onStop` decides. Default: end. */
const stoppable = (on: Scene, drives: "effect" | "promise"): Effect.Effect<Schema.Json, Errors> => {
  const { behaviour } = on
  const body = Effect.onExit(perform(behaviour, on), (exit) =>
    Effect.sync(() => {
      // the error of a parallel part, or of the gate
      if (on.ended || Exit.isSuccess(exit) || Cause.hasInterruptsOnly(exit.cause)) return
      on.ended = true
      // record the same error as the report, which prefers an error that may have changed something
      // a promise rejects with only one error, so its report has no choice
      const errors = drives === "promise" ? [] : exit.cause.reasons.filter(Cause.isFailReason).map(({ error }) => error)
      const error = errors.find((one) => Contract.mayHaveActed(on.contract, one)) ?? Cause.squash(exit.cause)
      // a denial is not an error of the handler
      if (error instanceof CallError.CallError && error.reason._tag === "Denied") return on.write("ended")
      on.write("ended", { error: error instanceof Error ? error.message : String(error) })
    })
  )
  if (behaviour.deaf === true) return Effect.uninterruptible(body)
  const { after, then = "end" } = behaviour.onStop ?? {}
  const stopped = Effect.suspend((): Effect.Effect<unknown, Errors> => {
    switch (then) {
      case "commit":
        on.write("committed", { key: on.key })
        break
      case "gate":
        on.write("aborted")
        return throughGate({ then: "gate" }, on)
      case "fail":
      case "die": {
        const error = message(on, then === "fail" ? "failed as it was stopped" : "died as it was stopped")
        on.write("aborted", { error })
        return then === "fail" ? Effect.fail(new Broken({ message: error })) : Effect.die(new Error(error))
      }
      case "never":
        return Effect.never
    }
    on.write("aborted")
    return Effect.void
  })
  return Effect.onInterrupt(body, () => (on.ended ? Effect.void : Effect.andThen(wait(after), stopped)))
}

/** Adds a finalizer to the scope of the attempt. It runs after the handler and cannot change its result. */
const withCleanup = (on: Scene): Effect.Effect<void> => {
  const { cleanup } = on.behaviour
  if (cleanup === undefined) return Effect.void
  const finalizer = Effect.suspend((): Effect.Effect<unknown> => {
    if (cleanup.then === "never") return Effect.never
    if (cleanup.then === "gate") {
      on.write("cleaned")
      return Effect.orDie(throughGate({ then: "gate" }, on))
    }
    const failed = cleanup.then === "die"
    const error = message(on, "died in its cleanup")
    on.write("cleaned", failed ? { error } : {})
    return failed ? Effect.die(new Error(error)) : Effect.void
  })
  // every attempt has a scope, even if the type of the handler does not mention it
  return Effect.addFinalizer(() => Effect.andThen(wait(cleanup.after), finalizer)) as Effect.Effect<void>
}

/** The handler of an Effect tool. */
export const asEffect =
  (contract: Contract.Contract, current: () => Attempt.Attempt) =>
  (script: Script): Effect.Effect<Schema.Json, Errors> => {
    const attempt = current()
    const isStopped = () => attempt.stopping() !== undefined
    const on = sceneOf(script, contract, attempt, { isStopped, pass: passOf(Commit.run) })
    throwAtOnce(on)
    return Effect.andThen(withCleanup(on), stoppable(on, "effect"))
  }

/** The function of a promise tool. */
export const asPromise =
  (contract: Contract.Contract) =>
  (script: Script, { commit, signal, ...info }: Tool.PromiseContext): Promise<Schema.Json> => {
    const isStopped = () => signal.aborted
    const on = sceneOf(script, contract, info, { isStopped, pass: passPromise(commit, signal) })
    const { behaviour } = on
    throwAtOnce(on)
    const worker = detached(stoppable(on, "promise"), behaviour.deaf === true ? {} : { signal })
    return new Promise((resolve, reject) => {
      worker.addObserver((exit) => {
        if (Exit.isSuccess(exit)) {
          resolve(exit.value)
          if (behaviour.then === "twice") resolve("a second answer")
        } else if (Cause.hasInterruptsOnly(exit.cause)) {
          if (signal.aborted && behaviour.onStop?.then === "answer") resolve(`${info.call}#${info.attempt}`)
          else reject(new DOMException("This operation was aborted", "AbortError"))
        } else {
          const reason = exit.cause.reasons.find((r) => !Cause.isInterruptReason(r))!
          reject(Cause.isFailReason(reason) ? reason.error : Cause.isDieReason(reason) ? reason.defect : reason)
        }
      })
    })
  }
