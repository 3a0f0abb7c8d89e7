/**
 * The side of a run that its owner sees. `prepare` checks a plan and reports all faults before anything starts. `execute` begins the run and waits
 * until it has closed. `Fanout` and `Session` share this code.
 *
 * - **I14 Place is identity.** The place of a child run is that of its caller, with the path of the call, the attempt and a number. Idempotency
 *   keys and ids of questions omit the attempt, so they are the same in all of them.
 */
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import * as Random from "effect/Random"
import * as References from "effect/References"
import * as Stream from "effect/Stream"
import * as Tracer from "effect/Tracer"
import { Current } from "../../Attempt.ts"
import * as Decision from "../../Decision.ts"
import type { FanoutError } from "../../FanoutError.ts"
import { PlanError } from "../../PlanError.ts"
import type { QuestionError } from "../../QuestionError.ts"
import type * as Questions from "../../Questions.ts"
import { essentialCosts } from "../admission/admission.ts"
import { poolsOf } from "../admission/pool.ts"
import { defined } from "../data/json.ts"
import { currentRules } from "../data/rules.ts"
import { seal } from "../legacy/suspension.ts"
import { isSamePlan } from "../log/encode.ts"
import { compile } from "../plan/compile.ts"
import { Faults, limitsOf, type Permits, permitsOf, type RunOptions } from "../plan/limits.ts"
import { type Compiled, type Identity, type Node, type Opening } from "../plan/node.ts"
import { Recorder } from "../report/recorder.ts"
import { linesOf } from "../run/lines.ts"
import { approvalOf } from "../run/questions.ts"
import { Run } from "../run/runState.ts"
import { Telemetry } from "../telemetry/spans.ts"
import { Answering } from "./answering.ts"
import { assign, atomicOf, beginInScope, checkUndoable } from "./atomic.ts"
import { refuse, unknownAmong } from "./board.ts"
import { checkListed, compositeOf, linkForReport, withInheritedLimits } from "./composite.ts"
import { TheEngine } from "./engine.ts"
import {
  type Caller,
  callerOf,
  type Closed,
  type Engine,
  IsInRun,
  LiveRun,
  placeOfAttempt,
  type Request,
  RunContext
} from "./liveRun.ts"
import { CurrentProgram, isPause, type StoredProgram } from "./places.ts"
import type { Turns } from "./replayOrder.ts"
import { enter } from "./runAttempt.ts"
import { bounded } from "./timers.ts"
import { childHasClosed } from "./waiting.ts"

/** The program or part whose own code this fiber runs. */
export const programOf = (fiber: Fiber.Fiber<unknown, unknown>): StoredProgram | undefined => {
  const program = fiber.getRef(CurrentProgram)
  return fiber.getRef(IsInRun) || program?.places.hasEnded === true ? undefined : program
}

/** The engine of the enclosing handler or program, or a new one. */
export const engineOf = (fiber: Fiber.Fiber<unknown, unknown>): Engine =>
  callerOf(fiber)?.live.engine ?? programOf(fiber)?.engine ?? new TheEngine(fiber)

/** Takes the place of the next session in the enclosing program or handler, if there is one. */
export const placeOfSession = (fiber: Fiber.Fiber<unknown, unknown>): string | undefined => {
  const caller = callerOf(fiber)
  return programOf(fiber)?.places.session() ?? (caller && `${placeOfAttempt(caller)}~s${++caller.sessions}`)
}

/** Returns `undefined` if nobody would see the spans. Effect's own tracer keeps them in memory, and shows them to nobody. */
export const tracerOf = (fiber: Fiber.Fiber<unknown, unknown>): Tracer.Tracer | undefined => {
  const tracer = fiber.getRef(Tracer.Tracer)
  return tracer !== Tracer.nativeTracer && fiber.getRef(References.TracerEnabled) ? tracer : undefined
}

/** Synchronous, so that no parallel branch takes a place between the request and its answer. */
export const prepare = (
  fiber: Fiber.Fiber<unknown, unknown>,
  plan: Node,
  options: RunOptions,
  hasHandle = false,
  session?: Pick<Request, "engine" | "placement">
): Exit.Exit<LiveRun, PlanError> => {
  if (session !== undefined)
    return open(plan, { ...session, fiber, options, hasHandle, caller: session.placement?.caller })
  const caller = callerOf(fiber)
  const engine = engineOf(fiber)
  const placement = programOf(fiber)?.places.run(options.runId)
  if (caller !== undefined) caller.runs++
  const opened = open(plan, { engine, placement, fiber, options, hasHandle, caller })
  const { storage } = engine
  if (storage === undefined) return opened
  const place = placement?.place ?? (caller === undefined || startsNothingIn(caller) ? undefined : placeOfChild(caller))
  if (place === undefined) return opened
  // a replay must refuse the same plans as the first run, or both a plan and the program's fallback could run
  const isStored = storage.past.of(place) !== undefined
  if (Exit.isFailure(opened)) {
    if (isStored) divergeFor(engine, place, opened.cause)
    else if (placement !== undefined) storage.turnsOf(undefined).takenWithoutRun(place)
  } else if (!isStored && placement !== undefined && storage.turnsOf(undefined).markOf(place) !== undefined)
    storage.diverged(place, "its plan was refused before")
  return opened
}

/** Ends the program because the plan of a stored run has become invalid. */
export const divergeFor = ({ storage }: Engine, place: string, cause: Cause.Cause<PlanError>): void => {
  const [fault] = (Cause.squash(cause) as PlanError).faults
  storage!.diverged(place, `its plan now has a fault: ${fault!.message}`)
}

/** A child run starts nothing if its handler has ended or is stopping. */
export const startsNothingIn = ({ live, own }: Caller): boolean => own.isDone || live.stoppingIn(own) !== undefined

const placeOfChild = (caller: Caller): string =>
  `${placeOfAttempt(caller)}${caller.runs === 1 ? "" : `~${caller.runs}`}`

const open = (plan: Node, request: Request): Exit.Exit<LiveRun, PlanError> => {
  const { caller, engine, fiber, placement, options } = request
  const prefix = placement !== undefined || caller === undefined || caller.call === "/" ? "" : caller.call
  const faults = new Faults()
  const composite = compositeOf(caller)
  // under an inherited `drain` of 0, a pause could be left behind, and no journal would show why
  const limits = limitsOf(placement?.pause === undefined ? withInheritedLimits(options, composite) : options, faults)
  const program = compile(plan, faults, prefix)
  if (program !== undefined && composite !== undefined) checkListed(program, composite, faults)
  const scope = atomicOf(fiber)
  if (program !== undefined) checkUndoable(program, scope, caller, faults)
  const permits = ownPermits(options, program, caller !== undefined, faults)
  if (program === undefined || faults.all.length > 0) return Exit.fail(new PlanError({ faults: faults.all }))
  const startsNothing = caller !== undefined && startsNothingIn(caller)
  const place = startsNothing && placement === undefined ? placeAfterStop(request, program) : placeOf(request, program)
  const stored = engine.storage?.past.openingOf(place.place)
  // a stored run keeps its budget, as the reports from its log do
  const kept = stored && { ...limits, budget: stored.opening.budget && new Map(stored.opening.budget) }
  const { budgetSince, concurrency } = stored?.opening ?? { ...limits, budgetSince: undefined }
  const pools = poolsOf(composite?.live.context.pools ?? [], place.place, program, concurrency)
  const context = new RunContext(request, place, program, kept ?? limits, pools, permits, budgetSince)
  const { resumption } = context
  const opening = stored?.opening ?? openingOf(place, program, context, request)
  const run = new Run(program, resumption?.opening(opening, program) ?? opening)
  const isNew = stored === undefined && resumption === undefined
  const tracer = tracerOf(fiber)
  const telemetry = tracer && new Telemetry(fiber, run, engine.clock, tracer)
  const recorder = new Recorder(
    {
      journal: telemetry === undefined ? context.journal : telemetry.around(context.journal),
      stored: engine.storage?.flush ?? Effect.void,
      session: context.id,
      epoch: context.epoch,
      now: () => engine.clock.currentTimeMillisUnsafe(),
      inside: caller?.live.context.id === context.id ? caller : undefined,
      isAsleep: (call) => live.asleep.has(call)
    },
    run
  )
  if (isNew && recorder.isRead) run.trace = recorder
  const live: LiveRun = new LiveRun(engine, run, context, recorder, caller, telemetry)
  const shortages = !isNew || startsNothing ? [] : (live.member?.reserveEssential(program, engine.age()) ?? [])
  // recovery reserves what a stored run still needs
  if (!isNew) live.member?.close()
  if (shortages.length > 0) return Exit.fail(new PlanError({ faults: shortages }))
  assign(live, scope)
  if (placement === undefined) enter(live)
  return Exit.succeed(live)
}

/** A stopped handler receives results in any order, so we skip the places where the log holds another branch's plan. */
const placeAfterStop = (request: Request, program: Compiled): Identity => {
  const place = placeOf(request, program)
  const stored = request.engine.storage?.past.openingOf(place.place)
  if (stored === undefined || isSamePlan(program, stored.plan)) return place
  request.caller!.runs++
  return placeAfterStop(request, program)
}

/** The permits of a fan-out that has `limits` of its own. */
const ownPermits = (
  { limits }: RunOptions,
  program: Compiled | undefined,
  isInside: boolean,
  faults: Faults
): Permits | undefined => {
  if (limits === undefined) return undefined
  if (isInside) {
    const message = "a fan-out inside a handler uses the permits of the fan-out around it: remove limits"
    faults.add("/limits", "BadSetting", message)
    return undefined
  }
  const calls = program?.typical ?? []
  const names = {
    tools: new Set(calls.map(({ tool }) => tool.name)),
    resources: new Set(calls.flatMap(({ terms }) => terms.resource ?? []))
  }
  return permitsOf(limits, faults, program && names)
}

const openingOf = (
  { id, keys, place, questionIds }: Identity,
  program: Compiled,
  context: RunContext,
  { caller, engine, fiber, placement }: Request
): Opening => {
  const { approveFirst, epoch, isLimited: isShared, limits, ownAccount, top } = context
  const { budget, concurrency, drain, timeout, undo } = limits
  const approvals = approvalsOf(program, context)
  const settings = { rules: currentRules, drain, undo, timeout, concurrency, approvals, isShared }
  const lines = linesOf(program, (resource) => context.admission.hasLimitOn(resource), approvals.size > 0)
  const own = {
    id,
    place,
    keys,
    questionIds,
    top,
    epoch,
    ...settings,
    ...(lines && { lines }),
    ...(approveFirst && { approveFirst })
  }
  const isStep = compositeOf(caller) && program.callAt(0)?.node.options.isStep
  const isAtomic = caller && atomicOf(fiber) && (true as const)
  const inSession = { ...own, ...defined({ session: placement?.session, pause: placement?.pause, isStep, isAtomic }) }
  const isInBudget = engine.storage !== undefined && caller?.live.context.account !== undefined
  const opening = isInBudget ? { ...inSession, reserved: essentialCosts(program) } : inSession
  return budget === undefined ? opening : { ...opening, budget: [...budget], budgetSince: ownAccount!.openedAt }
}

const approvalsOf = (program: Compiled, { approval }: Pick<RunContext, "approval">): Opening["approvals"] => {
  const approvals = new Map<number, string>()
  if (approval === undefined && program.typical.every(({ tool }) => tool.approval === undefined)) return approvals
  for (const spec of program.calls()) {
    const asked = approvalOf(spec, approval)
    if (asked !== undefined) approvals.set(spec.index, asked)
  }
  return approvals
}

const placeOf = ({ caller, engine, fiber, placement, options }: Request, program: Compiled): Identity => {
  const { runId: given } = options
  if (placement !== undefined) {
    const { place, runId: id } = placement
    return { id, place, keys: given ?? id + (engine.storage?.salt ?? ""), questionIds: place }
  }
  if (caller === undefined) {
    const id = given ?? newId("run", fiber)
    // a run id may be given again, and an old answer must not fit a new question
    const place = given === undefined ? id : newId(given, fiber)
    return { id, place, keys: id, questionIds: place }
  }
  const { inCommit, runs: number } = caller
  const parent = caller.live.run.opening
  const place = placeOfChild(caller)
  // one `~` per level of nesting, so that keys differ by the level at which the second run began
  const mark = number === 1 && inCommit === "" ? "" : `${"~".repeat(depthOf(caller))}${number}${inCommit.slice(1)}`
  // a plan without ids has its one call on the path of its caller
  const isAtCaller = program.calls().some(({ id }) => id === caller.call)
  const end = `${mark}${(isAtCaller && mark === "") || caller.call === "/" ? "/" : ""}`
  return {
    id: given ?? `${caller.runId}${caller.call === "/" ? "" : caller.call}${place.slice(place.lastIndexOf("@"))}`,
    place,
    keys: given ?? `${parent.keys}${end}`,
    questionIds: `${parent.questionIds}${end}`
  }
}

/** The nesting depth of the caller's run within its session, counted from 1. */
const depthOf = ({ live: { caller, context } }: Caller): number =>
  caller === undefined || caller.live.context.id !== context.id ? 1 : 1 + depthOf(caller)

/** Appends a random suffix to `name`. */
export const newId = (name: string, fiber: Fiber.Fiber<unknown, unknown>): string => {
  const random = fiber.getRef(Random.Random)
  let id = `${name}_`
  for (let i = 0; i < 16; i++) id += Math.floor(random.nextDoubleUnsafe() * 32).toString(32)
  return id
}

// ---- the owner waits

/** Nobody learns a result before it is stored (invariant I4). A program whose log fails ends, and never sees the result. */
const stored = ({ caller, engine: { storage } }: LiveRun): Effect.Effect<void> =>
  storage === undefined || caller !== undefined ? Effect.void : Effect.ignore(storage.flush)

/** Waits until a run is `decided` and its value may be used, which can come before its result. `owner` has begun the run. */
export const valueComes = (
  live: LiveRun,
  owner: Fiber.Fiber<unknown, unknown>,
  decided: Effect.Effect<void>
): Effect.Effect<void> => {
  const turns = live.engine.storage?.turnsOf(live.caller)
  if (turns === undefined) return decided
  const saved = Effect.andThen(decided, () => (live.wasClosed ? Effect.void : stored(live)))
  const program = programOf(owner)
  let waits = 0
  return Effect.withFiber((fiber) => {
    const own = programOf(fiber)
    if (callerOf(fiber) === live.caller && own === program) {
      const turn = `${live.run.opening.place}=${++waits}`
      return turns.whileOpen(turn, Effect.andThen(saved, turns.take(turn)))
    }
    // a replay may skip a part, so its turn needs a place in that part
    return own?.engine === live.engine && live.caller === undefined
      ? turns.waitAt(own.places.session(), () => saved)
      : saved
  })
}

/** Callbacks between a run and its owner, beside the result. */
export interface Watch {
  readonly succeeded?: () => void
  readonly closed?: (closed: Closed) => void
}

/**
 * Begins a run and waits until it has closed. An interruption stops the run and waits up to the bound; the report is
 * still made and journaled. Call this in an uninterruptible region, so that every prepared run is closed.
 */
export const execute = (
  live: LiveRun,
  interruptible: <A>(effect: Effect.Effect<A>) => Effect.Effect<A>,
  watch: Watch = {}
): Effect.Effect<unknown, FanoutError<unknown>> => {
  const turns = live.engine.storage?.turnsOf(live.caller)
  const told = Effect.suspend(() =>
    Effect.mapEager(seal(live), () => {
      watch.closed?.(live.result!)
    })
  )
  const { came, finish, left } =
    turns === undefined
      ? { came: closes(live, watch), left: leaves(live, watch), finish: Effect.andThen(told, kept(live)) }
      : { ...inTurn(live, turns, watch), finish: told }
  const ended = Effect.onExit(interruptible(came), (exit) =>
    Exit.isSuccess(exit) ? finish : Effect.andThen(left, finish)
  )
  return Effect.uninterruptible(Effect.flatMap(ended, () => live.result!.exit()))
}

/**
 * Delivers a result once it is stored and its turn has come (R1). Nothing can run between the delivery and the owner's
 * next step.
 */
const inTurn = (live: LiveRun, turns: Turns, watch: Watch) => {
  const { place } = live.run.opening
  // if the result is already stored, do not wait for the log: a parallel branch could overtake it
  const saved = Effect.suspend(() =>
    live.wasClosed ? Effect.void : live.engine.storage!.whileBusy(Effect.andThen(stored(live), kept(live)))
  )
  let hasCome = false
  const take = (place: string) => turns.take(place, { came: () => (hasCome = true) })
  const turn = Effect.suspend(() =>
    // if the owner was interrupted after the run had closed, only the stored turn records the interruption
    live.run.isLeftByProgram || turns.isStored(`${place}!`)
      ? Effect.andThen(notInterrupted(live, turns), take(`${place}!`))
      : take(place)
  )
  const closed = Effect.withFiber((fiber) => {
    if (live.caller === undefined && !isPause(live.run.opening)) live.engine.storage!.interruptIfStopped(fiber)
    return closes(live, watch)
  })
  return {
    came: Effect.andThen(closed, Effect.andThen(Effect.uninterruptible(saved), turn)),
    left: Effect.suspend(() => {
      // deliver a result only once, even if the owner happens to be interrupted at that moment
      if (hasCome) return Effect.void
      turns.skip(place)
      return Effect.andThen(leaves(live, watch), Effect.andThen(saved, turns.takeInterruption(place)))
    })
  }
}

/**
 * Waits for the owner to be interrupted as it was before. Gives up about a second after the replay reaches this point,
 * because the cause, such as a client disconnecting, may not recur (R3). We never give up in a handler, which has its
 * own timeout.
 */
const notInterrupted = ({ caller, engine, run }: LiveRun, turns: Turns): Effect.Effect<void> => {
  const look = (wasDue: boolean): Effect.Effect<void> =>
    Effect.flatMap(engine.clock.sleep(Duration.millis(500)), () => {
      const turn = `${run.opening.place}!`
      // a turn that is not stored blocks nothing, and other runs may still lead to the interruption
      const isDue = turns.isDue(turn) && (turns.isStored(turn) || engine.storage!.isQuiet)
      return wasDue && isDue ? Effect.void : look(isDue)
    })
  return caller === undefined ? look(false) : Effect.never
}

/** Begins the run, and waits until it has closed. */
const closes = (live: LiveRun, watch: Watch): Effect.Effect<void> =>
  waitFor(live, watch, (resume) => {
    const { caller, engine, phase, run } = live
    // after a restart, the owner may need the value before the result arrives, even if a stop followed the decision
    if (run.isClosed && Decision.decision(run.core, 0) === "succeeded") watch.succeeded?.()
    const continuesElsewhere = phase === "suspended" && caller === undefined && engine.storage !== undefined
    resume(continuesElsewhere ? Effect.interrupt : Effect.void)
  })

/** The owner was interrupted: stops everything, and waits until the run has closed. */
const leaves = (live: LiveRun, watch: Watch): Effect.Effect<void> =>
  Effect.suspend(() => {
    const interrupted = { source: "parent", reason: "the owner of the fan-out was interrupted" } as const
    const reason = live.caller?.signal.reason ?? interrupted
    if (live.run.isReceived) live.requestStop(reason)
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
    const owner = { closed: () => closed(resume), succeeded }
    live.owner = owner
    if (live.isOver) return owner.closed()
    if (live.phase !== "new") return
    if (caller === undefined ? engine.storage?.isEnding !== true : !caller.live.isPutOff(caller.own)) return begin(live)
    // the handler or program is ending, and will request this run again on replay
    const end = () => {
      forget(live)
      resume(Effect.interrupt)
    }
    if (caller === undefined) engine.storage!.postpone(end)
    else end()
  })

/** Waits until the journal is flushed, but at most for `drain`. */
const kept = ({ context, engine, recorder }: LiveRun): Effect.Effect<void> =>
  Effect.suspend((): Effect.Effect<void> => {
    const { kept } = recorder
    return kept === Effect.void
      ? Effect.void
      : Effect.ignore(Effect.provideService(bounded(kept, context.limits.drain), Clock.Clock, engine.clock))
  })

/** Releases the reservations of a run that will not begin, and detaches it from its caller. */
export const forget = (live: LiveRun): void => {
  live.member?.close()
  if (live.caller === undefined) return
  childHasClosed(live, () => {})
  live.caller.own.onLess?.()
}

const begin = (live: LiveRun): void => {
  const { caller, context, engine } = live
  const asked = context.questions?.asked
  if (caller === undefined && asked !== undefined)
    live.answering = new Answering(context, asked, () => engine.hasChanged(live))
  linkForReport(live)
  beginInScope(live)
}

// ---- the questions of the owner

/** The part of a board that the handle of a fan-out, or a session, may see and answer. Other runs may share the board. */
export interface View {
  readonly context: Pick<RunContext, "board">
  readonly isOwn: (run: string) => boolean
  /** Waits for the end of the fan-out or the session. */
  readonly ended: Effect.Effect<unknown>
  /** Called with 1 when a reader begins to stream the questions, and with -1 when it leaves. */
  readonly reads?: (change: 1 | -1) => void
}

export const questionsInView = ({ context, ended, isOwn, reads }: View): Questions.Questions => {
  const isVisible = (id: string) => isOwn(context.board.sourceOf(id)?.run ?? "")
  const questions = () => context.board.list().filter(({ id }) => isVisible(id))
  const ifVisible = (id: string, reply: () => Effect.Effect<void, QuestionError>) =>
    Effect.suspend(() => (isVisible(id) ? reply() : refuse(unknownAmong(questions(), id))))
  const questionStream = Effect.gen(function* () {
    yield* Effect.acquireRelease(
      Effect.sync(() => reads?.(1)),
      () => Effect.sync(() => reads?.(-1))
    )
    const all = yield* context.board.observe
    return Stream.interruptWhen(
      Stream.filter(all, ({ id }) => isVisible(id)),
      ended
    )
  })
  return {
    answer: (id, answer, options) => ifVisible(id, () => context.board.answer(id, answer, options)),
    deny: (id, options) => ifVisible(id, () => context.board.deny(id, options)),
    questions,
    questionStream,
    onQuestion: (asked) =>
      Effect.flatMap(questionStream, (stream) => {
        const each = Stream.runForEach(stream, (question) =>
          Effect.forkScoped(Effect.exit(outsideProgram(asked(question))))
        )
        return Effect.asVoid(Effect.forkScoped(each, { startImmediately: true }))
      })
  }
}

/** A replay does not ask an answered question again, so its callback must not use up the program's or handler's places. */
const outsideProgram = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.withFiber((fiber) =>
    fiber.getRef(CurrentProgram) === undefined
      ? effect
      : effect.pipe(Effect.provideService(IsInRun, true), Effect.provideService(Current, undefined))
  )
