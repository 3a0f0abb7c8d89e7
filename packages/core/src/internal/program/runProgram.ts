/**
 * Runs a program that survives its process. The program starts from the top each time, and finds its earlier fan-outs
 * in the log. Steps and pauses are stored too, as runs with one call.
 */
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { Current } from "../../Attempt.ts"
import { type CallError, describe, isCallError } from "../../CallError.ts"
import * as Contract from "../../Contract.ts"
import type { FanoutError } from "../../FanoutError.ts"
import { type Log, LogError, memory, type Opened } from "../../Log.ts"
import { Diverged, Suspended } from "../../SessionError.ts"
import * as Tool from "../../Tool.ts"
import { atomicOf } from "../engine/atomic.ts"
import { suspension } from "../engine/attempt.ts"
import { callerOf, type Engine, IsInRun, type LiveRun, type Placement } from "../engine/liveRun.ts"
import { CurrentProgram } from "../engine/places.ts"
import { execute, placeOfSession, prepare, programOf, tracerOf } from "../engine/prepare.ts"
import { bounded } from "../engine/timers.ts"
import { rulesIn, type Status } from "../log/encode.ts"
import { inTurn, type Running } from "../log/mailbox.ts"
import { mustBe, notADuration, toMillis } from "../plan/limits.ts"
import { DocumentRules } from "../plan/sessionRules.ts"
import type { Run } from "../run/runState.ts"
import type { ProgramOptions } from "./types.ts"
import { SessionSpan } from "../telemetry/spans.ts"
import { type End, Program } from "./program.ts"

/** Runs a program to its end, or until only unanswered questions remain. */
export const run = <A, E, R>(program: Effect.Effect<A, E, R>, options: ProgramOptions): Effect.Effect<A, E | End, R> =>
  Effect.withFiber((fiber) =>
    atomicOf(fiber) === undefined
      ? insideParent(runStored(withPauses(program), options))
      : Effect.die(new Error(insideAtomic))
  )

const insideAtomic =
  "Session.run: an atomic scope cannot undo a program that has a log of its own: put the atomic scope inside the program"

const runStored = <A, E, R>(program: Effect.Effect<A, E, R>, options: ProgramOptions): Effect.Effect<A, E | End, R> => {
  const { drain: time = "2 seconds", id, ifRunning = "takeOver", log = memory(), onInterrupt = "stop" } = options
  const drain = toMillis(time)
  if (drain === undefined) return Effect.die(new Error(`Session.run: drain: ${notADuration(time)}`))
  if (typeof id !== "string") return Effect.die(new Error(`Session.run: ${mustBe("id", "a string", id)}`))
  if (typeof onInterrupt !== "function" && !["stop", "handOver"].includes(onInterrupt))
    return Effect.die(
      new Error(`Session.run: ${mustBe("onInterrupt", '"stop", "handOver" or a function', onInterrupt)}`)
    )
  if (!["takeOver", "wait"].includes(ifRunning))
    return Effect.die(new Error(`Session.run: ${mustBe("ifRunning", '"takeOver" or "wait"', ifRunning)}`))
  const interruption = typeof onInterrupt === "function" ? onInterrupt : () => onInterrupt
  return Effect.withFiber((fiber) => {
    // ask now: the parent may finish its replay while this log opens
    const isParentStopping = fiber.getRef(CurrentProgram)?.engine.storage!.isStopping === true
    return inTurn(log, id, ifRunning === "wait", (entry) =>
      runNow(program, log, entry, drain, interruption, isParentStopping, options)
    )
  })
}

const runNow = <A, E, R>(
  program: Effect.Effect<A, E, R>,
  log: Log,
  entry: Running,
  drain: number,
  onInterrupt: () => "stop" | "handOver",
  isParentStopping: boolean,
  { id, stop: isStopped = false, tools = [] }: ProgramOptions
): Effect.Effect<A, E | End, R> =>
  Effect.flatMap(Effect.flatMap(log.open(id), withMail), ([opened, mail]) =>
    Effect.withFiber((fiber) =>
      Effect.callback<A, E | End, R>((resume) => {
        let started: Fiber.Fiber<unknown, unknown> | undefined
        let end: End | undefined
        const interrupt = () => {
          started?.interruptUnsafe()
        }
        const host = new Program(id, opened, log, mail, entry.hasMail, tools, fiber, (why) => {
          // if storing the suspension failed, outcomes were lost, so report the log error instead
          if (end === undefined || (end._tag === "Suspended" && why._tag === "LogError")) end = why
          interrupt()
        })
        entry.onReply = host.lookForReplies
        const stored = Effect.suspend(() => (host.hasAppended ? host.flush : Effect.void))
        const caller = callerOf(fiber)
        const parent = fiber.getRef(CurrentProgram)
        if (isStopped || isParentStopping) host.stopAfterReplay(interrupt, !isStopped)
        const siblings = parent?.engine.storage instanceof Program ? parent.engine.storage.nested : undefined
        const stopWithParent = () => host.stopAfterReplay(interrupt, true)
        siblings?.add(stopWithParent)
        const again = (stop: boolean, how = onInterrupt) =>
          runNow(program, log, entry, drain, how, isParentStopping, { id, tools, stop })
        // detach from an enclosing handler, which has another log or none
        const own = Context.omit(Current, IsInRun)(fiber.context) as Context.Context<R>
        const span = SessionSpan.start(tracerOf(fiber), fiber, id, host.engine.clock)
        const services = Context.add(span?.within(own) ?? own, CurrentProgram, host).pipe(
          Context.add(DocumentRules, rulesIn(opened.ticks))
        )
        // the log may fail or diverge before `runForkWith` returns
        const start = Effect.withFiber((own) => {
          started = own
          return program
        })
        const running = (started = Effect.runForkWith(services)(start, { scheduler: host.scheduler }))
        running.addObserver((exit) => {
          siblings?.delete(stopWithParent)
          if (end === undefined && exit._tag === "Success") host.hasResult()
          host.finished(host.isInterrupted ? "interrupted" : statusOf(exit))
          if (end?._tag === "Suspended") span?.end("suspended", Exit.void)
          else span?.end("closed", end === undefined ? exit : Exit.fail(end))
          // a stop ended the last run that waited for an answer; only pauses are still suspended, so run the program again
          if (end?._tag === "Suspended" && !host.hasSuspended) return resume(Effect.andThen(stored, again(isStopped)))
          if (end === undefined) return resume(Effect.andThen(stored, exit))
          // the program does not wait for a detached fiber, so that fiber's questions may not be stored yet
          const saved = end._tag === "Suspended" ? Effect.ignore(stored) : Effect.void
          resume(Effect.andThen(saved, () => Effect.andThen(host.overtaken.ended, Effect.fail(end!))))
        })
        const interrupted = Effect.suspend(() => {
          // the enclosing handler or program will run this one again when it resumes
          if (caller?.signal.reason === suspension || parent?.engine.storage!.hasEnded === true) {
            host.storeAge()
            host.leave("the program around this one continues later")
            return Effect.andThen(Fiber.interrupt(running), bounded(Effect.ignore(stored), drain))
          }
          // flush first, which fails if the session has a new owner: a replay would take the session away from it
          const stopOnReplay = Effect.ignore(
            Effect.andThen(host.flush, () =>
              awaitOrInterrupt(
                again(true, () => "stop"),
                drain
              )
            )
          )
          const stop = () =>
            host.hasSuspended && !host.isHalted
              ? Effect.andThen(host.handOver(running, drain), stopOnReplay)
              : Effect.andThen(
                  host.stopWithin(running, () => running.interruptUnsafe(fiber.id), drain),
                  Effect.ignore(stored)
                )
          // even if `onInterrupt` throws, the program must not outlive its owner
          return Effect.flatMap(Effect.onError(Effect.sync(onInterrupt), stop), (how) =>
            how === "handOver" ? host.handOver(running, drain) : stop()
          )
        })
        return Effect.suspend(() => {
          const around = programOf(fiber)?.engine.storage
          if (around === undefined || around.hasEnded || around.isInterrupted || around.flush === Effect.void)
            return interrupted
          // a stop is final, so the parent must first store the result that caused it, such as the winner of a race
          return Effect.andThen(bounded(Effect.ignore(around.flush), drain), interrupted)
        })
      })
    )
  )

/** Gives an effect `millis` to end, then interrupts it and waits for that. Works in an uninterruptible region. */
const awaitOrInterrupt = <R>(
  effect: Effect.Effect<unknown, unknown, R>,
  millis: number
): Effect.Effect<void, never, R> =>
  Effect.flatMap(Effect.forkDetach(effect), (fiber) =>
    Effect.andThen(bounded(Fiber.await(fiber), millis), Fiber.interrupt(fiber))
  )

const statusOf = (exit: Exit.Exit<unknown, unknown>): Status => {
  if (Exit.isSuccess(exit)) return "succeeded"
  if (!isFinal(exit)) return "open"
  return Exit.hasDies(exit) ? "died" : Exit.hasFails(exit) ? "failed" : "interrupted"
}

const withMail = (opened: Opened) => Effect.map(opened.mail, (mail) => [opened, mail] as const)

// ---- steps and pauses

/** Runs this tool as a step: the only call of a run. Calls `stopped` if that run was stopped. */
export const runAlone = (
  tool: Tool.Any,
  stopped: (run: Run, error: FanoutError<unknown>) => Effect.Effect<unknown>,
  place?: Parameters<typeof prepare>[4]
): Effect.Effect<unknown, unknown> => {
  const call = { policy: "call", tool, params: {}, encoded: false, inline: false, options: { isStep: true } } as const
  const prepared = Effect.withFiber((fiber) => prepare(fiber, call, { timeout: "Infinity" }, false, place))
  const failed = ({ run }: LiveRun, error: FanoutError<unknown>) => {
    const [failed] = error.reason.calls
    if (failed === undefined) return stopped(run, error)
    const { error: why } = failed
    // the effect's own error goes to the program, and may be the `CallError` of one of its calls
    const isOwn = !isCallError(why) || run.calls.get(0)!.end?._tag === "failure" || why.reason._tag === "Threw"
    return isOwn ? Effect.fail(why) : died(tool.name, why)
  }
  return Effect.uninterruptibleMask((restore) =>
    Effect.flatMap(Effect.orDie(prepared), (live) =>
      Effect.catch(execute(live, restore), (error) => restore(failed(live, error)))
    )
  )
}

/** A replay dies with the stored defect too. Without this hint, the user would debug code that no longer runs. */
const died = (step: string, error: CallError): Effect.Effect<never> => {
  const message = `step "${step}" died: ${whyDied(error)}; the log stores this, so the step does not run again: catch the defect, or start a new session`
  return Effect.die(new Error(message, { cause: error.cause ?? error }))
}

const whyDied = ({ message, reason }: CallError): string => {
  if (reason._tag === "Defect") return describe(reason.defect)
  const hasCommitted = reason._tag === "ContractViolation" && reason.rule === "readsOnly"
  return hasCommitted ? "a step cannot use Commit.run, so move the commit out of the step" : message
}

const cannotContinue = (where: string, cause: FanoutError<unknown>): Effect.Effect<never> =>
  Effect.die(
    new Error(`the program cannot continue, because it was stopped during ${where}: run it as a new session`, { cause })
  )

export const step = <A, E, R>(
  name: string,
  effect: Effect.Effect<A, E, R>,
  {
    failure,
    success
  }: { readonly success: Schema.ConstraintCodec<A, any>; readonly failure?: Schema.ConstraintCodec<E, any> }
): Effect.Effect<A, E, R> =>
  Effect.withFiber((fiber) => {
    if (callerOf(fiber)?.live.engine.storage === undefined && programOf(fiber) === undefined) return effect
    const tool = Tool.make(name, {
      success,
      failure: failure ?? Schema.Never,
      contract: Contract.readOnly,
      handler: () => effect as Effect.Effect<A, never, R>
    })
    return runAlone(tool, (_, error) => cannotContinue(`its step "${name}"`, error)) as Effect.Effect<A, E, R>
  })

/**
 * If a pause ends up to this many milliseconds early, the program's clock shows its full length anyway. Otherwise a loop
 * that sleeps until a deadline, as in `Stream.timeout`, would take an extra pause in some runs.
 */
const clockError = 10

const nanosOf = (millis: number): bigint => BigInt(Math.round(millis * 1e6))

/**
 * Runs a program with a clock that stores its pauses, so that a replay wakes parallel branches in the same order. During
 * a replay, the clock lags by the time that the rest of the log covers, so that a schedule sees the same elapsed time as
 * before. Handlers, steps and spans get the real time.
 */
const withPauses = <A, E, R>(program: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.withFiber((fiber) => {
    const clock = fiber.getRef(Clock.Clock)
    const { engine } = fiber.getRef(CurrentProgram)!
    const origin = clock.currentTimeMillisUnsafe() - engine.age()
    const monotonicOrigin = clock.monotonicTimeNanosUnsafe() - nanosOf(engine.age())
    // a handler may use a service that has captured this clock
    const replayedAge = (reader: Fiber.Fiber<unknown, unknown> | undefined): number | undefined =>
      reader && programOf(reader)?.engine === engine ? engine.storage!.turnsOf(undefined).replayedAge : undefined
    const millis = (): number => {
      // `Cache` reads the clock outside any fiber, when a lookup has ended
      const age = replayedAge(Fiber.getCurrent() ?? fiber)
      return age === undefined ? clock.currentTimeMillisUnsafe() : Math.floor(origin + age)
    }
    const monotonic = (): bigint => {
      const age = replayedAge(Fiber.getCurrent())
      return age === undefined ? clock.monotonicTimeNanosUnsafe() : monotonicOrigin + nanosOf(age)
    }
    let sleptUntil = -Infinity
    const now = (): number => {
      const time = millis()
      // a larger gap means that somebody has set the system clock back
      return sleptUntil - time <= clockError ? Math.max(sleptUntil, time) : time
    }
    const sleep = (duration: Duration.Duration) =>
      Effect.withFiber((sleeper) => {
        if (programOf(sleeper) === undefined) return clock.sleep(duration)
        const end = Math.floor(now() + Duration.toMillis(duration))
        return Effect.map(pause(clock, duration), () => {
          if (end - millis() <= clockError) sleptUntil = Math.max(now(), end)
        })
      })
    const stored: Clock.Clock = {
      currentTimeMillisUnsafe: now,
      currentTimeMillis: Effect.sync(now),
      currentTimeNanosUnsafe: () => clock.currentTimeNanosUnsafe(),
      currentTimeNanos: clock.currentTimeNanos,
      monotonicTimeNanosUnsafe: monotonic,
      monotonicTimeNanos: Effect.sync(monotonic),
      sleep
    }
    return Effect.provideService(program, Clock.Clock, stored)
  })

/** A nested program keeps its parent busy. It has its own log, so it must not store pauses through its parent's clock. */
const insideParent = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.withFiber((fiber) => {
    const engine = fiber.getRef(CurrentProgram)?.engine
    if (engine === undefined) return effect
    const storage = engine.storage!
    if (programOf(fiber) !== undefined) {
      // the parent will ask again on replay, as it does for a run
      if (storage.isEnding) return Effect.callback((resume) => storage.postpone(() => resume(Effect.interrupt)))
      storage.interruptIfStopped(fiber)
    }
    const nested = storage.whileBusy(Effect.provideService(effect, Clock.Clock, engine.clock))
    const place = placeOfSession(fiber)
    return place === undefined ? nested : storage.turnsOf(callerOf(fiber)).waitAt(place, () => nested, { isFinal })
  })

/**
 * Whether a program has ended for good. An unfinished nested program continues on replay, and takes its turn then (R5).
 */
const isFinal = (exit: Exit.Exit<unknown, unknown>): boolean => {
  const error = Option.getOrUndefined(Exit.findErrorOption(exit))
  return !(error instanceof Suspended || error instanceof Diverged || error instanceof LogError)
}

/** The age of the session at which a pause ends. Like a deadline, a stored pause continues with the time that it had left. */
export const endOf = ({ instant, storage }: Engine, place: string, millis: number): number => {
  const now = instant()
  const stored = storage?.past.openingOf(place)?.opening.pause
  if (stored === undefined) return now.age + millis
  const began = storage!.past.of(place)![0]!
  // A program that sleeps until a fixed time requests a shorter pause on replay. We cannot tell whether it read the
  // lagging clock or the real one, so we compute the fixed time from the log.
  const atFixedTime = now.age + began.time + stored - now.time
  return Math.min(began.age + stored, now.age + millis, Math.max(began.age + millis, atFixedTime))
}

const pause = (clock: Clock.Clock, duration: Duration.Duration): Effect.Effect<void> =>
  Effect.withFiber((fiber) => {
    const program = programOf(fiber)
    const sleep = clock.sleep(duration)
    if (program === undefined) return sleep
    const { engine, places } = program
    const storage = engine.storage!
    // a finalizer may sleep while its program is being suspended, and a fiber may outlive its program
    if (storage.hasEnded || storage.status !== "open") return sleep
    const first = { ...places.pause(), pause: Duration.toMillis(duration) }
    const end = endOf(engine, first.place, first.pause)
    const rest = Effect.suspend(() => clock.sleep(Duration.millis(Math.max(0, end - engine.age()))))
    const pauseAt = (placement: Placement, wait: Effect.Effect<void>): Effect.Effect<unknown> => {
      const tool = Tool.make("pause", { success: Schema.Void, contract: Contract.readOnly, handler: () => wait })
      const stopped = (run: Run, error: FanoutError<unknown>) =>
        run.isLeftByProgram
          ? again({ ...placement, place: `${placement.place}~pause1` })
          : cannotContinue("a pause", error)
      return Effect.orDie(runAlone(tool, stopped, { engine, placement }))
    }
    // the stored interruption may only be late, so we store nothing until the pause has run to its end
    const again = (placement: Placement): Effect.Effect<unknown> =>
      storage.past.of(placement.place) !== undefined
        ? pauseAt(placement, Effect.void)
        : Effect.andThen(sleep, () =>
            storage.turnsOf(undefined).hasCaughtUp ? pauseAt(placement, Effect.void) : Effect.void
          )
    // a stop can abandon the suspension and so interrupt this pause; code that survives the stop must
    // still sleep and then continue
    const paused = Effect.catchCauseIf(
      pauseAt(first, rest),
      (cause) => Cause.hasInterruptsOnly(cause) && storage.isInterrupted && !storage.isEnding,
      () => rest
    )
    // do not trace a pause as a fan-out
    return Effect.withTracerEnabled(Effect.asVoid(paused), false)
  })
