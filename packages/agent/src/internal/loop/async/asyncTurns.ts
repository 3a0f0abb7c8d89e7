/**
 * `AsyncTurns` owns the async turns of one reply, and knows which of their results the model has read.
 *
 * The model knows a call by its id, and the fan-out by its *paths* in the plan: one id has several if the model wrote a
 * plan.
 */
import type { FanoutError, Report } from "@toolscope/core"
import type { FollowedFanout, PartialReport } from "@toolscope/core/internal/shared/sessionAccess"
import type { OverlappingTurn, TurnPlan, UnreadCalls } from "@toolscope/core/internal/shared/turnOptions"
import type * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import type { RunError } from "../../options/agent.ts"
import type * as Ai from "../../provider/ai.ts"
import { policyParameterName } from "../../tools/agentTools.ts"
import type { Turn } from "../../turn/readTurn.ts"
import type { TurnStops } from "../calls/turnStops.ts"

export type TurnError = FanoutError.FanoutError<unknown> | RunError

/** How a turn makes its results, whether they are late or not. */
export interface ResultSource {
  readonly turn: Turn
  /**
   * Maps the paths of the plan to the model's calls. Absent if a deploy has changed the tools, so that the stored turn
   * cannot continue: its calls are being stopped, and end together.
   */
  readonly plan?: TurnPlan<Turn>
  /** The core's record of this turn, with which it keeps the calls of later turns from racing these. */
  readonly overlap?: OverlappingTurn | undefined
  /** Returns one result for each call of `someCalls`. */
  readonly readResults: (someCalls: Turn, settled: PartialReport) => Effect.Effect<ReadonlyArray<Ai.Result>>
}

interface AsyncTurnParts extends ResultSource {
  readonly number: number
  /** Stops this turn's calls on request. */
  readonly stops: TurnStops
  /** A handle on the running fan-out. */
  readonly fanout: FollowedFanout
  readonly fiber: Fiber.Fiber<unknown, TurnError>
}

/**
 * A turn whose slow calls keep running beside later turns, and bring *late results*. A call is *unread* until the model
 * has got its final result, and *ready* once that result exists.
 */
export class AsyncTurn {
  readonly parts: AsyncTurnParts
  /** The ids of the calls whose result the model has not read. */
  readonly unreadIds: Set<string>
  /** The commands that still run, and of which the model has been told that they have started. */
  readonly startedCommandIds: Set<string> = new Set()
  private readonly pathsById = new Map<string, Array<string>>()

  constructor(parts: AsyncTurnParts) {
    const { plan, turn } = parts
    this.parts = parts
    this.unreadIds = new Set(turn.calls.map(({ id }) => id))
    for (const id of this.unreadIds) this.pathsById.set(id, [])
    for (const [path, { id }] of plan?.callByPath ?? []) this.pathsById.get(id)!.push(path)
  }

  /** Whether its fan-out was interrupted or has died, which must end the run too. */
  get hasDiedOrBeenInterrupted(): boolean {
    const exit = this.parts.fiber.pollUnsafe()
    return exit !== undefined && Exit.isFailure(exit) && !Exit.hasFails(exit)
  }

  /** Returns the settled calls with these ids, which count as read from now on. Without `plan`, returns all calls. */
  takeSettled(ids: ReadonlyArray<string>): PartialReport {
    const { fanout, plan } = this.parts
    const settled = fanout.reportCalls(plan && this.pathsOf(ids))
    for (const id of ids) this.unreadIds.delete(id)
    return settled
  }

  /** The paths of those of `ids` that are still unread. */
  pathsOf(ids: Iterable<string>): ReadonlySet<string> {
    return new Set([...ids].flatMap((id) => (this.unreadIds.has(id) ? this.pathsById.get(id)! : [])))
  }

  /** The unread calls that have a result. In a suspended fan-out, that result says so. */
  listReadyIds(): ReadonlyArray<string> {
    const { fanout, fiber, plan } = this.parts
    const hasEnded = fanout.isClosed || (fiber.pollUnsafe() !== undefined && !this.hasDiedOrBeenInterrupted)
    if (hasEnded) return [...this.unreadIds]
    if (plan === undefined) return []
    const settled = fanout.settledPaths()
    return [...this.unreadIds].filter((id) => this.pathsById.get(id)!.every((path) => settled.has(path)))
  }

  /**
   * The unread calls with this policy: the model does not need an advisory call, and its turn fails with an essential
   * one.
   */
  listWithPolicy(policy: "advisory" | "essential"): ReadonlyArray<Ai.ModelCall> {
    const { calls, planned } = this.parts.turn
    // a call is not planned if a deploy has removed its tool
    const policyOf = ({ id, params }: Ai.ModelCall): unknown =>
      planned.find((plannedCall) => plannedCall.id === id)?.policy ??
      (Predicate.isObject(params) ? params[policyParameterName] : undefined)
    return calls.filter((call) => this.unreadIds.has(call.id) && policyOf(call) === policy)
  }
}

type Calls = Pick<Report.Report, "calls">

export class AsyncTurns {
  readonly all: Set<AsyncTurn> = new Set()
  /** The fibers of all async turns, and of a turn that may yet become one. */
  readonly fibers: Set<Fiber.Fiber<unknown, TurnError>> = new Set()
  /** The number of turns that `maxTurns` does not count: they only waited, or their answer was postponed. */
  freeTurns = 0
  /** The conversation of the last request. A late result can join only the results after it. */
  lastSentHistory: Ai.Prompt.Prompt | undefined
  /** Set while the model has nothing to do: its next request waits until the conversation differs from this one. */
  pause: { readonly history: Ai.Prompt.Prompt; readonly until: "first" | "all" } | undefined
  /**
   * Whether the provider continues its last response in the next request: it has paused, or runs code that the model
   * wrote.
   */
  isProviderBusy = false
  /** The error of an async turn that has ended, until the loop has judged it. */
  private readonly errors: Array<TurnError> = []
  /** The results that an interruption has kept from the conversation. */
  readonly interruptedResults: Array<Ai.Result> = []
  /**
   * The calls of async turns, in the batches in which the model has read them. `after` counts the reports before a
   * batch.
   */
  readonly deliveredBatches: Array<Calls & { readonly after: number }> = []
  /** The reports of the async turns that have ended, whose calls `deliveredBatches` has already. */
  private readonly closedReports: Set<Report.Report> = new Set()

  get isEmpty(): boolean {
    return this.all.size === 0
  }

  get hasDiedOrBeenInterrupted(): boolean {
    return [...this.all].some(({ hasDiedOrBeenInterrupted }) => hasDiedOrBeenInterrupted)
  }

  /** Whether calls still run, or the loop has yet to judge how an async turn has ended. */
  get hasCallsOrErrors(): boolean {
    return !this.isEmpty || this.errors.length > 0
  }

  /** Adds a turn whose calls outlive it. `started` are the commands that the model is about to read as started. */
  add(asyncTurn: AsyncTurn, started: ReadonlyArray<string> | undefined): void {
    this.all.add(asyncTurn)
    this.markCommandsStarted(started)
  }

  /** Removes a turn whose fiber has ended, and keeps its error for `takeErrors`. Returns its report, if it has one. */
  close(asyncTurn: AsyncTurn): Report.Report | undefined {
    const { fanout, fiber, stops } = asyncTurn.parts
    this.all.delete(asyncTurn)
    this.fibers.delete(fiber)
    stops.end()
    this.errors.push(...Option.toArray(Exit.findErrorOption(fiber.pollUnsafe()!)))
    const report = fanout.report()
    if (report !== undefined) this.closedReports.add(report)
    return report
  }

  /** Returns each error of a closed turn once. */
  takeErrors(): ReadonlyArray<TurnError> {
    return this.errors.splice(0)
  }

  /** Exempts the current turn from `maxTurns`, because it has only waited, or its answer was postponed. */
  countFreeTurn(): void {
    this.freeTurns++
  }

  /** Ends the stops of a turn that is over. Those of an async turn work until it closes. */
  closeTurnStopsUnlessAsync(stops: TurnStops): void {
    if (![...this.all].some(({ parts }) => parts.stops === stops)) stops.end()
  }

  markCommandsStarted(ids: ReadonlyArray<string> = []): void {
    for (const { unreadIds, startedCommandIds } of this.all)
      for (const id of ids) if (unreadIds.has(id)) startedCommandIds.add(id)
  }

  listUnreadIds(): ReadonlyArray<string> {
    return [...this.all].flatMap(({ unreadIds }) => [...unreadIds])
  }

  listReadyIds(): ReadonlyArray<string> {
    return [...this.all].flatMap((asyncTurn) => asyncTurn.listReadyIds())
  }

  /**
   * Lists the calls whose results the model has not read, so that the core can keep a new turn from conflicting with
   * them. `stopped` are the calls that the new response stops.
   */
  listUnread(stopped: ReadonlyArray<string> = []): ReadonlyArray<UnreadCalls> {
    return [...this.all].flatMap((asyncTurn) => {
      // names the first unread call with which its turn would fail, for a message to the model
      const [essential] = asyncTurn.listWithPolicy("essential").map(({ id, name }) => `${name} (${id})`)
      // the core's own record of this turn
      const { overlap: turn } = asyncTurn.parts
      // later calls need not wait for a command that the model knows to have started, or for a call that it stops
      const nonBlockingPaths = asyncTurn.pathsOf([...asyncTurn.startedCommandIds, ...stopped])
      return turn === undefined
        ? []
        : [{ turn, paths: asyncTurn.pathsOf(asyncTurn.unreadIds), passed: nonBlockingPaths, essential }]
    })
  }

  /**
   * The calls of a run in the order in which the model has read them. The calls of an ordinary turn come as its report.
   * Those of an async turn come in batches, each after the first `after` reports, so its own report is left out. Skips
   * the first `since.reports` reports and `since.batches` batches.
   */
  inReadingOrder(
    reports: ReadonlyArray<Report.Report>,
    since: { readonly reports: number; readonly batches: number }
  ): ReadonlyArray<Calls> {
    const batches = this.deliveredBatches.slice(since.batches)
    const batchesAfter = (count: number) => batches.filter(({ after }) => after === count)
    const rest = reports
      .slice(since.reports)
      .flatMap((report, i) => [
        ...(this.closedReports.has(report) ? [] : [report]),
        ...batchesAfter(since.reports + i + 1)
      ])
    return [...batchesAfter(since.reports), ...rest]
  }
}
