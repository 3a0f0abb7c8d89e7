/**
 * Runs a prepared run for its owner, until it has closed. `Fanout` and `Session` share this code.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Stream from "effect/Stream"
import { Current } from "../../Attempt.ts"
import { FanoutError, type Reason, Suspended } from "../../FanoutError.ts"
import type { Questions } from "../../Questions.ts"
import type { Report } from "../../Report.ts"
import { placeInside } from "../node.ts"
import { agreeErrorOf, reasonOf, reportOf } from "../report/summary.ts"
import { valueOf } from "../run/run.ts"
import { Answering } from "./answering.ts"
import type { Closed, SessionContext } from "./context.ts"
import type { LiveRun } from "./live.ts"
import type { Turns } from "./storage.ts"
import { bounded } from "./timers.ts"
import { undoLate } from "./undo.ts"
import { childHasClosed } from "./waiting.ts"

/** Nobody learns a result before it is stored (invariant I4). A program whose log fails ends, and never sees the result. */
const stored = ({ caller, engine: { storage } }: LiveRun): Effect.Effect<void> =>
  storage === undefined || caller !== undefined ? Effect.void : Effect.ignore(storage.flush)

/** Waits until the owner of a run may have its value, which can come before its result. */
export const valueComes = (live: LiveRun): Effect.Effect<void> => {
  const turns = live.engine.storage?.turnsOf(live)
  return turns === undefined ? Effect.void : Effect.andThen(stored(live), turns.take(`${live.run.opening.place}=`))
}

/** Callbacks between a run and its owner, beside the result. */
export interface Watch {
  readonly succeeded?: () => void
  readonly closed?: (closed: Closed) => void
  /** Does the owner have the value already? Then its effects remain, whatever becomes of the owner. */
  readonly hasValue?: () => boolean
}

/**
 * Runs to the close. Interrupted, it asks everything to stop and waits for that, to the bound. The report is made, and journaled, also then.
 * To be run in an uninterruptible region, so that whatever was opened is closed.
 */
export const execute = (
  live: LiveRun,
  interruptible: <A>(effect: Effect.Effect<A>) => Effect.Effect<A>,
  watch: Watch = {}
): Effect.Effect<unknown, FanoutError<unknown>> => {
  const turns = live.engine.storage?.turnsOf(live)
  const told = Effect.sync(() => {
    watch.closed?.(live.result!)
  })
  const { came, finish, left } =
    turns === undefined
      ? { came: closes(live, watch), left: leaves(live, watch), finish: Effect.andThen(told, kept(live)) }
      : { ...inTurn(live, turns, watch), finish: told }
  const ended = Effect.onExit(interruptible(came), (exit) =>
    Exit.isSuccess(exit) ? finish : Effect.andThen(left, finish)
  )
  return Effect.uninterruptible(Effect.flatMap(ended, () => live.result!.exit))
}

/**
 * The log has the order in which a program got its results. A result comes when it is stored and its turn has come: from then on, nothing else can
 * come between the result and what its owner does next.
 */
const inTurn = (live: LiveRun, turns: Turns, watch: Watch) => {
  const { place } = live.run.opening
  const saved = Effect.andThen(stored(live), kept(live))
  let hasCome = false
  const turn = turns.take(place, () => {
    hasCome = true
  })
  return {
    came: Effect.andThen(closes(live, watch), Effect.andThen(Effect.uninterruptible(saved), turn)),
    left: Effect.suspend(() => {
      // a result comes once: whether its owner is interrupted at that very moment depends on chance
      if (hasCome) return Effect.void
      turns.skip(place)
      return Effect.andThen(leaves(live, watch), Effect.andThen(saved, turns.take(`${place}!`)))
    })
  }
}

/** Begins the run, and waits until it has closed. */
const closes = (live: LiveRun, watch: Watch): Effect.Effect<void> =>
  waitFor(live, watch, (resume) => {
    const { caller, engine, phase, result, run } = live
    // a program that runs again gets what it got before: nothing, until it interrupts this wait
    if (run.isLeftByProgram) return
    // after a restart, the owner may need the value before the result can come
    if (Exit.isSuccess(result!.exit)) watch.succeeded?.()
    const continuesElsewhere = phase === "suspended" && caller === undefined && engine.storage !== undefined
    resume(continuesElsewhere ? Effect.interrupt : Effect.void)
  })

/** The owner was interrupted: stops everything, and waits until the run has closed. */
const leaves = (live: LiveRun, watch: Watch): Effect.Effect<void> =>
  Effect.suspend(() => {
    const interrupted = { source: "parent", reason: "the owner of the fan-out was interrupted" } as const
    const reason = live.caller?.signal.reason ?? interrupted
    if (watch.hasValue?.() === true) live.requestStop(reason)
    else live.abandon(reason)
    return waitFor(live, watch, (resume) => {
      resume(Effect.void)
    })
  })

const waitFor = (
  live: LiveRun,
  { succeeded }: Watch,
  closed: (resume: (then: Effect.Effect<void>) => void) => void
): Effect.Effect<void> =>
  Effect.callback<void>((resume) => {
    const { caller, engine } = live
    const owner = {
      closed: () => {
        closed(resume)
      },
      ...(succeeded === undefined ? {} : { succeeded })
    }
    live.owner = owner
    if (live.isOver) return owner.closed()
    if (live.phase !== "new") return
    if (caller === undefined ? engine.storage?.isEnding !== true : !caller.live.isPutOff(caller.own)) return begin(live)
    // its handler or its program has to end, and will ask for this run when it runs again
    const end = () => {
      forget(live)
      resume(Effect.interrupt)
    }
    if (caller === undefined) engine.storage!.postpone(end)
    else end()
  })

/** Waits until the journal has its last events too, but not for a journal that hangs. */
const kept = ({ context, engine, recorder }: LiveRun): Effect.Effect<void> =>
  Effect.suspend((): Effect.Effect<void> => {
    const { kept } = recorder
    return kept === Effect.void
      ? Effect.void
      : Effect.ignore(Effect.provideService(bounded(kept, context.limits.drain), Clock.Clock, engine.clock))
  })

/** Releases what was kept for a run that does not begin. */
const forget = (live: LiveRun): void => {
  live.member?.close()
  if (live.caller === undefined) return
  childHasClosed(live, () => {})
  live.caller.own.onLess?.()
}

const begin = (live: LiveRun): void => {
  const { caller, context, engine } = live
  const asked = context.questions?.asked
  if (caller === undefined && asked !== undefined) {
    live.answering = new Answering(context.desk, Effect.runForkWith(context.services), () => {
      engine.hasChanged(live)
    })
    live.answering.answerBy(asked)
  }
  engine.begin(live)
}

/** Runs the effect. Until it has ended, an abort of the signal calls `stop` with the signal's reason as text. */
export const heeding = <A, E, R>(
  signal: AbortSignal | undefined,
  stop: (reason: string) => void,
  running: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> => {
  if (signal === undefined) return running
  return Effect.withFiber((fiber) => {
    const caller = fiber.getRef(Current)
    const onAbort = () => {
      // A caller that is stopped stops its fan-outs itself. Its own signal must not do that again, under another reason.
      if (caller === undefined || signal.reason !== caller.stopping()) stop(textOf(signal.reason))
    }
    if (signal.aborted) onAbort()
    else signal.addEventListener("abort", onAbort, { once: true })
    return Effect.ensuring(
      running,
      Effect.sync(() => {
        signal.removeEventListener("abort", onAbort)
      })
    )
  })
}

const textOf = (reason: unknown): string =>
  typeof reason === "string" ? reason : reason instanceof Error ? reason.message : "the signal was aborted"

/** Lets the owner of a fan-out, or of a session, see its questions and answer them. */
export const answersOf = (context: Pick<SessionContext, "desk">): Questions => {
  const questionStream = Effect.suspend(() => context.desk.observe)
  return {
    answer: (...args) => context.desk.answer(...args),
    deny: (...args) => context.desk.deny(...args),
    questions: () => context.desk.list(),
    questionStream,
    onQuestion: (asked) =>
      Effect.flatMap(questionStream, (stream) => {
        const each = Stream.runForEach(stream, (question) => Effect.forkScoped(Effect.exit(asked(question))))
        return Effect.asVoid(Effect.forkScoped(each, { startImmediately: true }))
      })
  }
}

// ---- the end of a run

/** Makes its report, and hands over to its caller what it did and what was left behind. */
export const close = (live: LiveRun, isSuspended: boolean): void => {
  const { caller, context, engine, recorder, run } = live
  if (isSuspended) {
    for (const call of run.calls.values()) {
      if (call.conclusion !== undefined) continue
      const questions = context.desk.openOf(placeInside(run.opening, call.spec))
      recorder.writeNow({ type: "call.suspended", call: call.spec.id, questions })
    }
  }
  live.phase = isSuspended ? "suspended" : "closed"
  live.member?.close()
  live.answering?.close()
  engine.closed()
  const leftBehind = run.calls.values().filter(({ history }) => history.leftBehind)
  live.result = resultOf(live, isSuspended)
  // whatever ends later changes the state of the run, and must not change its report
  if (leftBehind.length > 0 || !live.hasDrained) live.result.report()
  // an earlier process may have closed it, and the journal lacks what is undone now
  if (recorder.isRead) run.trace ??= recorder
  // before its owner hears of the close: nothing may begin that a late undo would disturb
  for (const call of leftBehind) undoLate(live, call)
  if (caller !== undefined) {
    const { place } = run.opening
    const done = run.calls.values().flatMap((call) => call.effects.filter(({ state }) => state !== "absent"))
    // recovery has given the caller an older state of these effects, which this one replaces
    const isRecovered = engine.storage?.past.of(place) !== undefined
    const effects = isRecovered ? done.map((effect) => ({ origin: place, ...effect })) : done
    const { live: around, own } = caller
    const { index: node } = own.spec
    const strays = [live.strays, ...[...live.inner.values()].flat()].filter(({ size }) => size > 0)
    if (strays.length > 0) around.inner.set(node, [...(around.inner.get(node) ?? []), ...strays])
    const hasDoubts = isRecovered && around.callOf(own).history.adopted.some(({ state }) => state === "unknown")
    if (!own.isOver && (effects.length > 0 || strays.length > 0 || hasDoubts))
      around.note({
        type: "childClosed",
        node,
        effects,
        ...(isRecovered ? { place } : {}),
        hasLeftBehind: strays.length > 0
      })
    childHasClosed(live, () => live.owner?.closed())
    own.onLess?.()
    engine.hasChanged(around)
  } else {
    context.close()
    if (!isSuspended || engine.storage === undefined) live.owner?.closed()
    engine.storage?.closed(live)
  }
}

const resultOf = (live: LiveRun, isSuspended: boolean): Closed => {
  const { caller, context, engine, recorder, run } = live
  const { account, ownAccount, top } = context
  const now = engine.now()
  const drained = live.hasDrained
  // a run closes in its last tick, in whichever process that was
  const drainMillis = run.decidedAt === undefined ? 0 : Math.round(run.now.age - run.decidedAt)
  const reason: Reason<unknown> | undefined =
    isSuspended && caller === undefined
      ? new Suspended({ calls: [], questions: context.desk.listOpen(top) })
      : reasonOf(run, () => account?.timeIsUp(now))
  const budget = ownAccount?.usage(now) ?? {}
  const questions = caller === undefined && context.hasQuestions ? context.desk.list(top) : []
  let made: Report | undefined
  const report = () =>
    (made ??= reportOf(run, {
      ...{ reason, isSuspended, drained, drainMillis, budget, questions },
      journalRefused: recorder.refusal
    }))
  // the journal has the close of a run that an earlier process has closed
  if (run.trace !== undefined) recorder.closed(drained, drainMillis, report)
  const exit =
    reason === undefined
      ? Exit.succeed(valueOf(run, 0))
      : Exit.fail(new FanoutError({ reason, report: report() }, agreeErrorOf(run)))
  return { report, exit }
}
