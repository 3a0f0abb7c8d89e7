/**
 * Runs the fan-out of a turn under `asyncAfter`, or with a tool that the application has *marked* as async. If it is
 * slow, the model gets the results that are ready, and the turn becomes an *async turn*: its calls continue beside later turns.
 *
 * The path of a late result:
 *
 * 1. Under `asyncAfter`, `loop/async/runMaybeAsync.ts` runs the turn in a fiber. If that is slow, its session sets the
 *    fan-out aside, and the turn becomes an async turn.
 * 2. Each later turn tells the core which calls the model has not read. The core's `engine/async/` then refuses or
 *    delays the calls that would race them.
 * 3. `loop/async/collect.ts` takes a snapshot of the finished calls, which the log stores as a `look`, and makes their
 *    results as any turn does.
 * 4. The history gets each under the id of its call. `provider/prompt/lateResults.ts` folds it into a form that every
 *    provider accepts.
 * 5. However the loop ends, `loop/async/lifetime.ts` stops and awaits the async turns that remain.
 */
import { OverlappingTurn } from "@toolscope/core/internal/shared/turnOptions"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Predicate from "effect/Predicate"
import type * as Ai from "../../provider/ai.ts"
import { answerHeldNotice } from "../../provider/prompt/heldAnswers.ts"
import { hasBehaviour } from "../../rules.ts"
import type { Turn } from "../../turn/readTurn.ts"
import type { anotherTurn, LoopEffect, LoopReturn } from "../next.ts"
import { addResults, type AgentRun, type AgentState } from "../run/runState.ts"
import { findOverlap, isMarkedAsync, requireOverlap, takeLateResults } from "./collect.ts"
import { AsyncTurn, type ResultSource, type TurnError } from "./asyncTurns.ts"
import { describeRunning, takeProgress, type RunningProgress } from "./soFar.ts"

/** The core's default for the option `concurrency` of a fan-out. */
const defaultConcurrency = 8

export const hasAsyncAfter = ({ options }: AgentRun): boolean => Predicate.isNotNullish(options.asyncAfter)

const hasMarkedCall = (run: AgentRun, { calls }: Turn): boolean => calls.some((call) => isMarkedAsync(run, call))

/** Whether the log says that the next fan-out has outlived its turn. */
export const isStoredAsAsync = (run: AgentRun): boolean =>
  findOverlap(run)?.hasOutlivedItsTurn(run.session.epoch() + 1) === true

/**
 * Whether the turn may become async. If the log has its end or its snapshot, the log decides, whatever a deploy has
 * done to the option.
 */
export const mayOutliveTurn = (run: AgentRun, turn: Turn): boolean =>
  isStoredAsAsync(run) ||
  ((hasAsyncAfter(run) || hasMarkedCall(run, turn)) &&
    // set if the model could not wait for the calls in a later turn
    turn.mustAwaitCalls !== true &&
    findOverlap(run)?.storedStatusOfNextFanout() === "open")

/**
 * The core's record of a turn that may overlap with others. `unread` has the calls of earlier turns whose results the
 * model has not read. Returns `undefined` for a turn that runs alone.
 */
export const overlapFor = (run: AgentRun, { unread = [] }: Turn, mayOutlive: boolean): OverlappingTurn | undefined =>
  mayOutlive || unread.length > 0
    ? new OverlappingTurn(run.options.fanout?.concurrency ?? defaultConcurrency, unread)
    : undefined

const stillRunningResult = (asyncTurn: AsyncTurn, call: Ai.ModelCall, progress: RunningProgress): Ai.Result => {
  const { id, name } = call
  const isAdvisory = asyncTurn.listWithPolicy("advisory").includes(call)
  const holdNotice = hasBehaviour(asyncTurn.parts.turn, "announcesHeldAnswer") && !isAdvisory ? answerHeldNotice : ""
  const { message, ...output } = describeRunning(progress, id)
  return {
    id,
    name,
    isFailure: false,
    result: { outcome: "Running", call: id, message: message + holdNotice, ...output }
  }
}

/** Runs a turn that waits for all its calls. Beside async turns it gets a fiber too, so that an interruption reaches all calls at once. */
export const runBesideAsyncTurns = <A>(
  { asyncTurns }: AgentRun,
  running: LoopEffect<A, TurnError>
): LoopEffect<A, TurnError> =>
  asyncTurns.isEmpty
    ? running
    : Effect.flatMap(Effect.forkChild(running, { startImmediately: true }), (fiber) => {
        asyncTurns.fibers.add(fiber)
        return Fiber.join(fiber)
      })

/** A marked call that ends within this time costs no further request. */
const markedCallGraceMillis = 100

/** Waits for `asyncAfter`, or until only marked calls are left. */
const awaitAsyncThreshold = (run: AgentRun, asyncTurn: AsyncTurn): Effect.Effect<void> => {
  const overlap = requireOverlap(run)
  const { turn } = asyncTurn.parts
  const timer = overlap.sleep(Duration.toMillis(Duration.fromInputUnsafe(run.options.asyncAfter ?? 0)))
  if (!hasMarkedCall(run, turn)) return timer
  const haveOthersEnded = (): boolean => {
    const ready = asyncTurn.listReadyIds()
    return turn.calls.every((call) => isMarkedAsync(run, call) || ready.includes(call.id))
  }
  const awaitOnlyMarkedLeft = Effect.andThen(overlap.sleep(markedCallGraceMillis), overlap.waitUntil(haveOthersEnded))
  return hasAsyncAfter(run) ? Effect.raceFirst(timer, awaitOnlyMarkedLeft) : awaitOnlyMarkedLeft
}

/**
 * Waits until the turn may become async. A turn that asks a person never does, just as without the option. But one with
 * a command may, once every question is answered, and its time counts from the last answer.
 */
const awaitReadyToGoAsync = Effect.fnUntraced(function* (run: AgentRun, asyncTurn: AsyncTurn): Effect.fn.Return<void> {
  const overlap = requireOverlap(run)
  const { fanout } = asyncTurn.parts
  for (;;) {
    const { decidedApprovalCount: approvalsDecidedBefore } = fanout
    yield* awaitAsyncThreshold(run, asyncTurn)
    // an approval rule that has not decided yet may still ask a person
    yield* overlap.waitUntil(() => !fanout.isAwaitingRule)
    if (!fanout.asksPerson) return
    // never ready: the caller races this against the end of the fan-out
    if (!fanout.hasCommand) return yield* Effect.never
    if (!fanout.waitsForAnswer && fanout.decidedApprovalCount === approvalsDecidedBefore) return
    yield* overlap.waitUntil(() => !fanout.waitsForAnswer)
  }
})

/**
 * Runs the fan-out `running`. If it ends within its turn, returns its result. Otherwise the turn becomes async, and the
 * model has read that.
 */
export const runMaybeAsync = Effect.fnUntraced(function* <A>(
  run: AgentRun,
  state: AgentState,
  source: ResultSource,
  running: LoopEffect<A, TurnError>
): LoopReturn<A | typeof anotherTurn, TurnError> {
  const { asyncTurns, turnStops } = run
  const overlap = requireOverlap(run)
  // a handle on the fan-out that `running` is about to start
  const fanout = overlap.followNextFanout()
  const fiber = yield* Effect.forkChild(running, { startImmediately: true })
  asyncTurns.fibers.add(fiber)
  fiber.addObserver(() => overlap.notifyChange())
  const hasEnded = (): boolean => fiber.pollUnsafe() !== undefined
  const endWithinTurn = Effect.flatMap(Fiber.await(fiber), (exit) => {
    asyncTurns.fibers.delete(fiber)
    return exit
  })
  yield* overlap.waitUntil(() => fanout.hasBegun || hasEnded())
  // the session has refused the plan, so a stored snapshot belongs to the next fan-out
  if (!fanout.hasBegun) return yield* endWithinTurn

  const asyncTurn = new AsyncTurn({ ...source, number: state.turns, stops: turnStops, fanout, fiber })
  const unreadIdsExcept = (ids: ReadonlyArray<string>) => [...asyncTurn.unreadIds].filter((id) => !ids.includes(id))
  // Wait until the fan-out ends or may become async, and take the snapshot. The log stores the ids of the calls that
  // still run, because a later deploy cannot tell which ones were valid.
  const snapshot = yield* overlap.pollRunningCalls(
    fanout,
    Effect.raceFirst(Fiber.await(fiber), awaitReadyToGoAsync(run, asyncTurn)),
    () =>
      hasEnded()
        ? { calls: [] }
        : { calls: unreadIdsExcept(asyncTurn.listReadyIds()), ...takeProgress([asyncTurn], asyncTurns.all) }
  )
  const runningIds = snapshot.calls
  if (runningIds.length === 0) return yield* endWithinTurn

  // let the session start its next fan-out beside this one
  fanout.setAside()
  asyncTurns.add(asyncTurn, snapshot.started)
  // calls have started, which ends any row of turns that the session has blocked
  run.loopDetector.countTurn("ran")
  const readyResults = yield* takeLateResults(run, state, asyncTurn, unreadIdsExcept(runningIds))
  const results = source.turn.calls.map(
    (call) => readyResults.find(({ id }) => id === call.id) ?? stillRunningResult(asyncTurn, call, snapshot)
  )
  return yield* addResults(run, state, results, { running: asyncTurn.unreadIds })
})
