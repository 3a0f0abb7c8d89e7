/**
 * Runs the fan-out of a turn under `asyncAfter`, or with a marked tool. If it is slow, the model gets what there is, and the turn becomes an async turn.
 */
import { OverlappingTurn } from "@toolscope/core/internal/shared/turnOptions"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Predicate from "effect/Predicate"
import type * as Ai from "../../provider/ai.ts"
import { holdsAnswer } from "../../provider/prompt/heldAnswers.ts"
import { asyncRulesOf } from "../../rules.ts"
import type { Turn } from "../../turn/readTurn.ts"
import type { Next, LoopEffect, LoopReturn } from "../next.ts"
import { addResults, type AgentRun, type AgentState } from "../run/runState.ts"
import { findOverlap, isMarked, overlapIn, take } from "./collect.ts"
import { AsyncTurn, type Source, type TurnError } from "./asyncTurns.ts"
import { describeRunning, seeSoFar, type RunningProgress } from "./soFar.ts"

type Concluded = LoopEffect<Next>

/** That of a fan-out. */
const defaultConcurrency = 8

export const hasAsyncAfter = ({ options }: AgentRun): boolean => Predicate.isNotNullish(options.asyncAfter)

const hasMarked = (run: AgentRun, { calls }: Turn): boolean => calls.some((call) => isMarked(run, call))

/** Whether the log says that the next fan-out has outlived its turn. */
export const hasOutlived = (run: AgentRun): boolean => findOverlap(run)?.hasOutlived(run.session.epoch() + 1) === true

/** For a turn that has ended in the log, the log decides, whatever a deploy has done to the option. */
export const mayOutliveTurn = (run: AgentRun, turn: Turn): boolean =>
  hasOutlived(run) ||
  ((hasAsyncAfter(run) || hasMarked(run, turn)) &&
    turn.mustAwaitCalls !== true &&
    findOverlap(run)?.fateOfNext() === "open")

/** Returns `undefined` for a turn that runs alone. */
export const overlapFor = (run: AgentRun, { unread = [] }: Turn, mayOutlive: boolean): OverlappingTurn | undefined =>
  mayOutlive || unread.length > 0
    ? new OverlappingTurn(run.options.fanout?.concurrency ?? defaultConcurrency, unread)
    : undefined

const stillRunning = (asyncTurn: AsyncTurn, call: Ai.ModelCall, seen: RunningProgress): Ai.Result => {
  const { id, name } = call
  const isAdvisory = asyncTurn.listMarked("advisory").includes(call)
  const held = asyncRulesOf(asyncTurn.parts.turn) > 1 && !isAdvisory ? holdsAnswer : ""
  const { message, ...output } = describeRunning(seen, id)
  return { id, name, isFailure: false, result: { outcome: "Running", call: id, message: message + held, ...output } }
}

/** Runs a turn that holds its calls. Beside async turns it gets a fiber too, so that an interruption reaches all calls at once. */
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
const markedMillis = 100

/** Waits for `asyncAfter`, or until only marked calls are left. */
const untilSlow = (run: AgentRun, asyncTurn: AsyncTurn): Effect.Effect<void> => {
  const overlap = overlapIn(run)
  const { turn } = asyncTurn.parts
  const timer = overlap.sleep(Duration.toMillis(Duration.fromInputUnsafe(run.options.asyncAfter ?? 0)))
  if (!hasMarked(run, turn)) return timer
  const haveOthersEnded = (): boolean => {
    const ready = asyncTurn.listReady()
    return turn.calls.every((call) => isMarked(run, call) || ready.includes(call.id))
  }
  const onlyMarked = Effect.andThen(overlap.sleep(markedMillis), overlap.until(haveOthersEnded))
  return hasAsyncAfter(run) ? Effect.raceFirst(timer, onlyMarked) : onlyMarked
}

/**
 * A turn that asks a person holds its calls, as it does without the option. A turn with a command holds them only until
 * the last answer, and its time counts from then.
 */
const untilFree = Effect.fnUntraced(function* (run: AgentRun, asyncTurn: AsyncTurn): Effect.fn.Return<void> {
  const overlap = overlapIn(run)
  const { fanout } = asyncTurn.parts
  for (;;) {
    const { decided } = fanout
    yield* untilSlow(run, asyncTurn)
    yield* overlap.until(() => !fanout.isRuling)
    if (!fanout.asksPerson) return
    if (!fanout.hasCommand) return yield* Effect.never
    if (!fanout.isUnanswered && fanout.decided === decided) return
    yield* overlap.until(() => !fanout.isUnanswered)
  }
})

/** `conclude` ends a turn that has held its calls. */
export const runMaybeAsync = Effect.fnUntraced(function* <A>(
  run: AgentRun,
  state: AgentState,
  source: Source,
  running: LoopEffect<A, TurnError>,
  conclude: (ended: Effect.Effect<A, TurnError>) => Concluded
): LoopReturn<Next> {
  const { asyncTurns, turnStops } = run
  const overlap = overlapIn(run)
  const fanout = overlap.follow()
  const fiber = yield* Effect.forkChild(running, { startImmediately: true })
  asyncTurns.fibers.add(fiber)
  fiber.addObserver(() => overlap.notify())
  const hasEnded = (): boolean => fiber.pollUnsafe() !== undefined
  const held = Effect.flatMap(Fiber.await(fiber), (exit) => {
    asyncTurns.fibers.delete(fiber)
    return conclude(exit)
  })
  yield* overlap.until(() => fanout.hasBegun || hasEnded())
  // the session has refused the plan, so a stored look belongs to the next one
  if (!fanout.hasBegun) return yield* held

  const asyncTurn = new AsyncTurn({ ...source, number: state.turns, stops: turnStops, fanout, fiber })
  const openBut = (ids: ReadonlyArray<string>) => [...asyncTurn.open].filter((id) => !ids.includes(id))
  // the log names the calls that still run, because a later deploy cannot tell which ones were valid
  const look = yield* overlap.firstLook(fanout, Effect.raceFirst(Fiber.await(fiber), untilFree(run, asyncTurn)), () =>
    hasEnded() ? { calls: [] } : { calls: openBut(asyncTurn.listReady()), ...seeSoFar([asyncTurn], asyncTurns.all) }
  )
  const left = look.calls
  if (left.length === 0) return yield* held

  fanout.setAside()
  asyncTurns.add(asyncTurn, look.started)
  run.loopDetector.noteTurn("ran")
  const arrived = yield* take(run, state, asyncTurn, openBut(left))
  const results = source.turn.calls.map(
    (call) => arrived.find(({ id }) => id === call.id) ?? stillRunning(asyncTurn, call, look)
  )
  return yield* addResults(run, state, results, { running: asyncTurn.open })
})
