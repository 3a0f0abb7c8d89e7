/**
 * Where features attach to the making of a run whose plan has no faults, in the order of time.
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

/** A child run, other than a cleanup, starts nothing if its handler has ended or is stopping. */
export const isCallerEndedOrStopping = ({ live, callingAttempt }: Caller): boolean =>
  callingAttempt.acceptsNoChildRuns || live.stopReasonFor(callingAttempt) !== undefined

/** Gives the run its id and its place in the log. */
export const identifyRequest = (request: RunRequest, compiled: CompiledPlan, isAfterStop: boolean): Identity => {
  if (!isAfterStop || request.placement !== undefined) return identifyRun(request, compiled)
  if (request.isCleanup !== true) warnOfSkippedCleanup(request.caller!, compiled)
  return identifyRunAfterStop(request, compiled)
}

/** The opening of this run, if an earlier process has stored it. */
export const findStoredOpening = ({ engine }: RunRequest, { place }: Identity): Opening | undefined =>
  engine.job?.history.openingOf(place)?.opening

/** Makes the context of a run, and tells its watcher of the writes that the log knows. */
export const makeContext = (
  request: RunRequest,
  identity: Identity,
  checked: CheckedPlan,
  storedOpening: Opening | undefined
): RunContext => {
  const { compiled, composite, permits } = checked
  // a stored run keeps its budget, as the reports from its log do
  const limits =
    storedOpening === undefined
      ? checked.limits
      : { ...checked.limits, budget: storedOpening.budget && new Map(storedOpening.budget) }
  const { concurrency } = storedOpening ?? limits
  const poolsOfTurns = poolsOfOverlappingTurns(request.options[turnKey]?.overlap, identity.place, concurrency)
  const pools = poolsForRun(
    [...(composite?.live.context.pools ?? []), ...poolsOfTurns],
    identity.place,
    compiled,
    concurrency
  )
  const context = new RunContext(request, identity, compiled, {
    limits,
    pools,
    isUnderAgentLimits: request.fiber.getRef(Enclosures).length > 0,
    permits,
    budgetSince: storedOpening?.budgetSince
  })
  loadStoredWrites(context, compiled, request)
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
  const recorder = new Recorder(
    {
      journal: telemetry === undefined ? context.journal : telemetry.wrapJournal(context.journal),
      awaitTicksStored: plan.policy === "call" && isBookkeepingTool(plan.tool) ? Effect.void : awaitTicksStored(engine),
      session: context.id,
      epoch: context.epoch,
      now: () => engine.clock.currentTimeMillisUnsafe(),
      callerAttempt: caller?.live.context.id === context.id ? caller : undefined,
      wasSuspended: (call) => live.suspendedCalls.has(call)
    },
    run
  )
  if (isNew && recorder.hasReader) run.trace = recorder
  const live: LiveRun = new LiveRun(request, run, context, recorder, telemetry)
  return live
}

/** Returns `undefined` if nobody would see the spans. Effect's own tracer keeps them in memory, and shows them to nobody. */
export const tracerOf = (fiber: Fiber.Fiber<unknown, unknown>): Tracer.Tracer | undefined => {
  const tracer = fiber.getRef(Tracer.Tracer)
  return tracer !== Tracer.nativeTracer && fiber.getRef(References.TracerEnabled) ? tracer : undefined
}

/**
 * Waits until the job's ticks are stored. In a stored turn of a conversation, hides the log's error: a model reads that
 * report, and the error may name a host or a file.
 */
const awaitTicksStored = ({ job }: Engine): Effect.Effect<void, unknown> => {
  const flush = job?.store.flush ?? Effect.void
  const isStoredTurn = job?.isReplayable === false && flush !== Effect.void
  return isStoredTurn ? Effect.mapError(flush, () => "the log cannot be used") : flush
}

/** Reserves the budget for the calls without which the plan cannot succeed. Returns what is missing. */
export const reserveBudget = (
  { engine, admission, run }: LiveRun,
  isNew: boolean,
  startsNothing: boolean
): PlanError["faults"] => {
  // recovery reserves what a stored run still needs
  if (!isNew) admission?.close()
  return isNew && !startsNothing ? (admission?.reserveEssential(run.compiled, engine.age()) ?? []) : []
}

/** Enters the run in its atomic scope, among the turns of its agent, and at its watcher. */
export const registerRun = (live: LiveRun, { atomicScope }: CheckedPlan): void => {
  assignToAtomicScope(live, atomicScope)
  registerOverlappingTurn(live)
  const remembersWrites = live.context.watch !== undefined || live.engine.job !== undefined
  if (remembersWrites) watchCalls(live)
}

/** Ends a job whose replay accepts a plan that its first execution refused, or the other way round. */
export const compareWithFirstRun = (
  { caller, engine, placement }: RunRequest,
  prepared: Exit.Exit<LiveRun, PlanError>
): void => {
  const { job } = engine
  if (job === undefined) return
  const place =
    placement?.place ?? (caller === undefined || isCallerEndedOrStopping(caller) ? undefined : placeOfChild(caller))
  if (place === undefined) return
  // a replay must refuse the same plans as the first execution, or both a plan and the job's fallback could run
  const isStored = job.history.recordsOf(place) !== undefined
  if (Exit.isFailure(prepared)) {
    if (isStored) failReplayForInvalidPlan(engine, place, prepared.cause)
    else if (placement !== undefined) job.replay.jobOrder.recordPlaceWithoutRun(place)
  } else if (!isStored && placement !== undefined && job.replay.jobOrder.findPlaceWithoutRun(place) !== undefined)
    job.replay.failAsDiverged(place, "its plan was refused before")
}

/** Ends the job because the plan of a stored run has become invalid. */
export const failReplayForInvalidPlan = ({ job }: Engine, place: string, cause: Cause.Cause<PlanError>): void => {
  const [fault] = (Cause.squash(cause) as PlanError).faults
  job!.replay.failAsDiverged(place, `its plan now has a fault: ${fault!.message}`)
}
