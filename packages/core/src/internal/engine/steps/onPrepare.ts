/**
 * The steps by which `prepare.ts` turns a plan without faults into a run, in their order: name it, make its context,
 * make the `LiveRun`, reserve its budget, and tell the features that must know of it.
 *
 * `caller` is the attempt whose handler asks for the run, and `placement` is present if a session or a job asks. A
 * plain fan-out has neither.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import * as References from "effect/References"
import * as Tracer from "effect/Tracer"
import { PlanError } from "../../../PlanError.ts"
import { poolsForRun } from "../../admission/pool.ts"
import type { CompiledPlan, Identity, Node, Opening } from "../../plan/node.ts"
import { Recorder } from "../../report/recorder.ts"
import { Run } from "../../run/runState.ts"
import { Telemetry } from "../../telemetry/spans.ts"
import { isBookkeepingTool } from "../../tool/roles.ts"
import { assignToAtomicScope } from "../undo/atomic.ts"
import { identifyRunAfterStop, identifyRun, placeOfChild } from "../calls/runIdentity.ts"
import { type Caller, type Engine, LiveRun } from "../state/liveRun.ts"
import { type RunRequest, RunContext } from "../state/runContext.ts"
import { registerOverlappingTurn, poolsOfOverlappingTurns } from "../async/neighbours.ts"
import { loadStoredWrites, watchCalls } from "../duplicates/watching.ts"
import { turnKey } from "../agents/state/turn.ts"
import { Enclosures } from "../limits/enclosure.ts"
import { warnOfSkippedCleanup } from "./warnings.ts"
import type { CheckedPlan } from "./checkPlan.ts"

/**
 * Whether the handler that asks for a child run has ended or is stopping. That run then starts nothing, unless a
 * finalizer asks.
 */
export const isCallerEndedOrStopping = ({ live, callingAttempt }: Caller): boolean =>
  callingAttempt.acceptsNoChildRuns || live.stopReasonFor(callingAttempt) !== undefined

/** Gives the run its id and its place in the log. */
export const identifyRequest = (request: RunRequest, compiled: CompiledPlan, isAfterStop: boolean): Identity => {
  if (!isAfterStop || request.placement !== undefined) return identifyRun(request, compiled)
  if (request.isCleanup !== true) warnOfSkippedCleanup(request.caller!, compiled)
  return identifyRunAfterStop(request, compiled)
}

/** Makes the context of a run, and tells its watcher of the writes that the log knows. */
export const makeContext = (
  request: RunRequest,
  identity: Identity,
  checked: CheckedPlan,
  storedOpening: Opening | undefined
): RunContext => {
  const { compiled, composite, permits } = checked
  // a stored run keeps its budget even if a deploy has changed it, so that its report agrees with one read from the log
  const limits =
    storedOpening === undefined
      ? checked.limits
      : { ...checked.limits, budget: storedOpening.budget && new Map(storedOpening.budget) }
  const { concurrency } = storedOpening ?? limits
  // The calls inside a composite tool share one `concurrency`, and so do the turns of an agent that run at the same
  // time.
  const overlap = request.options[turnKey]?.overlap
  const poolsOfTurns = overlap === undefined ? [] : poolsOfOverlappingTurns(overlap, identity.place, concurrency)
  const inheritedPools = [...(composite?.live.context.pools ?? []), ...poolsOfTurns]
  const pools = poolsForRun(inheritedPools, identity.place, compiled, concurrency)
  const context = new RunContext(request, identity, compiled, {
    limits,
    pools,
    isUnderAgentLimits: request.fiber.getRef(Enclosures).length > 0,
    permits,
    budgetSince: storedOpening?.budgetSince
  })
  if (context.watch !== undefined) loadStoredWrites(context, compiled, request)
  return context
}

/** Makes the run with its spans and its recorder, which writes the journal. */
export const makeLiveRun = (
  request: RunRequest,
  plan: Node,
  run: Run,
  context: RunContext,
  isNew: boolean
): LiveRun => {
  const { caller, engine, fiber } = request
  const tracer = tracerOf(fiber)
  const telemetry = tracer && new Telemetry(fiber, run, engine.clock, tracer, context)
  // such a call only notes something in the log, and runs no code that would have to wait until its start is stored
  const isBookkeeping = engine.job !== undefined && plan.policy === "call" && isBookkeepingTool(plan.tool)
  const recorder = new Recorder(
    {
      journal: telemetry === undefined ? context.journal : telemetry.wrapJournal(context.journal),
      awaitTicksStored: isBookkeeping ? Effect.void : awaitTicksStored(engine),
      session: context.id,
      epoch: context.epoch,
      now: () => engine.clock.currentTimeMillisUnsafe(),
      // a journal names the caller only if both belong to one session
      callerAttempt: caller?.live.context.id === context.id ? caller : undefined,
      wasSuspended: (call) => live.suspendedCalls.has(call)
    },
    run
  )
  // as `run.trace`, the recorder journals each change of the run; a stored run must not journal again what it replays
  if (isNew && recorder.hasReader) run.trace = recorder
  const live: LiveRun = new LiveRun(request, run, context, recorder, telemetry)
  return live
}

/**
 * Returns `undefined` if nobody would see the spans. Effect's own tracer keeps them in memory, and shows them to
 * nobody.
 */
export const tracerOf = (fiber: Fiber.Fiber<unknown, unknown>): Tracer.Tracer | undefined => {
  const tracer = fiber.getRef(Tracer.Tracer)
  return tracer !== Tracer.nativeTracer && fiber.getRef(References.TracerEnabled) ? tracer : undefined
}

/** Waits until the job's ticks are stored. `Effect.void` itself means that there is never anything to wait for. */
const awaitTicksStored = ({ job }: Engine): Effect.Effect<void, unknown> => {
  if (job === undefined) return Effect.void
  const { flush } = job.store
  // A job that cannot replay only stores one turn of a conversation. A model reads that report, so hide the log's
  // error, which may name a host or a file.
  const hidesError = !job.isReplayable && flush !== Effect.void
  return hidesError ? Effect.mapError(flush, () => "the log cannot be used") : flush
}

/** Reserves the budget for the calls without which the plan cannot succeed. Returns what is missing. */
export const reserveBudget = (
  { engine, admission, run }: LiveRun,
  isNew: boolean,
  startsNothing: boolean
): PlanError["faults"] => {
  if (admission === undefined) return []
  if (!isNew) {
    // reserve nothing now: recovery finds out from the log what a stored run still needs, and reserves that
    admission.close()
    return []
  }
  return startsNothing ? [] : admission.reserveEssential(run.compiled, engine.age())
}

/** Enters the run in its atomic scope, among the turns of its agent, and at its watcher. */
export const registerRun = (live: LiveRun, { atomicScope }: CheckedPlan): void => {
  if (atomicScope !== undefined) assignToAtomicScope(live, atomicScope)
  if (live.context.turn !== undefined) registerOverlappingTurn(live)
  const remembersWrites = live.context.watch !== undefined || live.engine.job !== undefined
  if (remembersWrites) watchCalls(live)
}

/**
 * Ends a job whose replay accepts a plan that its first execution refused, or the other way round. Say a job catches a
 * `PlanError`, and books by another plan. If a replay accepted the first plan, both bookings would happen.
 */
export const compareWithFirstExecution = (
  job: NonNullable<Engine["job"]>,
  { caller, engine, placement }: RunRequest,
  prepared: Exit.Exit<LiveRun, PlanError>
): void => {
  const place =
    placement?.place ?? (caller === undefined || isCallerEndedOrStopping(caller) ? undefined : placeOfChild(caller))
  if (place === undefined) return
  const wasAccepted = job.history.recordsOf(place) !== undefined
  // the log notes a refusal only for the runs of the job's own code
  const isJobsOwnRun = placement !== undefined
  if (Exit.isFailure(prepared)) {
    if (wasAccepted) failReplayForInvalidPlan(engine, place, prepared.cause)
    else if (isJobsOwnRun) job.replay.jobOrder.recordPlaceWithoutRun(place)
    return
  }
  const wasRefused = !wasAccepted && isJobsOwnRun && job.replay.jobOrder.findPlaceWithoutRun(place) !== undefined
  if (wasRefused) job.replay.failAsDiverged(place, "its plan was refused before")
}

/** Ends the job because the plan of a stored run has become invalid. */
export const failReplayForInvalidPlan = ({ job }: Engine, place: string, cause: Cause.Cause<PlanError>): void => {
  const [fault] = (Cause.squash(cause) as PlanError).faults
  job!.replay.failAsDiverged(place, `its plan now has a fault: ${fault!.message}`)
}
