/**
 * A **law** is a rule that the journal of every correct run obeys. A violation names the events that prove it. With a
 * ledger, the laws also compare what the tools recorded with what the runtime reported.
 *
 * The laws use no code of the runtime: they read the plan from the journal and derive every decision again.
 *
 * ## After a crash
 *
 * A journal holds only what its own process saw. If a session has crashed or was handed over, check the journal that
 * `Session.journal` reads from its log.
 *
 * The laws treat an orphan, an attempt that was running when its process ended, as over once its fan-out is resumed. A
 * restart changes these rules:
 *
 * | law | after a restart |
 * | --- | --- |
 * | G2, Z16 | `drain` and `undo` start again, once recovery has probed and undone the orphans |
 * | G9 | the attempt that repeats an orphan uses the orphan's reservation. `wallClock` is no longer checked, because the journal does not say how much time was left |
 * | L18 | a child run stays open if its handler does not run again |
 * | Z15 | an orphan runs again only if its contract allows it, or its probe finds that it did not act. A tool that uses `Commit.run` runs again, but skips the effects that it has already committed (G10) |
 * | Z16 | an interrupted undo starts again. If an orphan has an `unknown` effect and is not safe to repeat, Toolscope may undo it, even outside an `atomic`. Toolscope undoes the orphan first, even if other calls acted after it |
 * | Z17 | Toolscope must undo such an orphan if its contract has a `compensate` function. If the restart interrupted an undo that a handler had passed to `Commit.run`, the effect may stay `unknown` |
 *
 * If a deployment has changed a contract, `fanout.resumed` lists the new contracts. The laws judge each attempt by the
 * contract under which it began.
 *
 * ## What the laws cannot tell
 *
 * In these cases the laws check only what is certain:
 *
 * - The order in which two commits began at the same time
 * - Which run a record in the ledger belongs to, if several runs use the same `runId`
 * - When a call that waited for an answer has its permit again
 * - How much budget is still reserved when a run closes, if a call was left behind while its child run was open (G9)
 * - How a fan-out inside a handler ended, if the handler was left behind while the run was suspended
 * - Which state a write outside `Commit.run` should have, if a deployment changed `commit` or made the tool read-only after
 *   the call started (G6)
 * - Whether recovery may undo a call's effects, and in which order, after such a deployment, or after one that changed
 *   `repeat` (Z16)
 * - Whether an effect must be undone, if a deployment changed `repeat`, or added or removed `compensate`, after the
 *   call started (Z17)
 * - In a journal from `Session.journal`: how long an undo has waited for a write in flight, so the time before it begins counts as such a wait (G2, Z16, Z18)
 * - In a journal from `Session.journal`: whether a session stayed within its own budget and permits, and respected its
 *   quarantine. The log does not store these settings. The laws still check each fan-out's budget
 * - In a journal from `Session.journal`: whether a child run undid a call that it had left behind. The process may have
 *   ended before it could
 *
 * @category Test your tools and services
 * @since 0.1.0
 */
import type { Journal } from "@toolscope/core"
import type { Ledger, Record } from "./Ledger.ts"
import * as atomic from "./internal/laws/atomic.ts"
import * as attribution from "./internal/laws/attribution.ts"
import * as budgets from "./internal/laws/budgets.ts"
import * as decisions from "./internal/laws/decisions.ts"
import * as effects from "./internal/laws/effects.ts"
import * as gate from "./internal/laws/gate.ts"
import { law, type Law, type Violation } from "./internal/laws/law.ts"
import * as lifecycle from "./internal/laws/lifecycle.ts"
import * as questions from "./internal/laws/questions.ts"
import { withDistinctIds } from "./internal/laws/reuses.ts"
import { makeIndex, type Run } from "./internal/laws/runIndex.ts"
import * as sessions from "./internal/laws/sessions.ts"
import { show as showViolation } from "./internal/laws/show.ts"
import * as undo from "./internal/laws/undo.ts"
import { Whole } from "./internal/laws/whole.ts"

export type {
  /**
   * A predicate over one run.
   *
   * @since 0.1.0
   */
  Law,
  /**
   * A broken law: its id, one sentence, and the events and records that prove it.
   *
   * @since 0.1.0
   */
  Violation
} from "./internal/laws/law.ts"

export type {
  /**
   * One run of a journal, as {@link runs} returns it.
   *
   * @since 0.1.0
   */
  Run
} from "./internal/laws/runIndex.ts"

/**
 * All laws. `G` laws are the guarantees, `L` laws hold in other systems of structured concurrency too, `Z` laws only
 * here, and `C1` is about the tools. Each has its `statement`, in which "by the ledger" marks what is checked only if
 * there is a ledger.
 *
 * @category Laws
 * @since 0.1.0
 */
export const all: ReadonlyArray<Law> = [
  lifecycle.owned,
  lifecycle.bounded,
  attribution.attributed,
  decisions.decidedByPolicies,
  lifecycle.neverStarted,
  effects.everyEffectKnown,
  lifecycle.fenced,
  sessions.oneFanoutAtATime,
  budgets.withinBudget,
  questions.askedAndClosed,
  attribution.explainable,
  lifecycle.closesLast,
  lifecycle.noHandlerBeginsAfterStop,
  lifecycle.stoppedOnce,
  gate.runsToItsEnd,
  attribution.lateAnswersDoNotCount,
  lifecycle.firstEndWins,
  attribution.planOrder,
  attribution.everyFailureKept,
  attribution.firstReasonStays,
  decisions.decidedOnce,
  attribution.partialResultsSurvive,
  attribution.advisoriesStopNobody,
  attribution.cancelledOnlyAfterStop,
  attribution.cleanupIsBounded,
  lifecycle.noStartsBelowDecidedNode,
  lifecycle.oneDrain,
  lifecycle.withinPermits,
  lifecycle.everyRunCloses,
  lifecycle.inOrder,
  gate.nothingAfterAStop,
  effects.repeatedOnlyIfAllowed,
  undo.undoneOnceLastFirst,
  undo.everyUndoReported,
  atomic.allOrNothing,
  effects.toolsKeepContracts
]

/**
 * @since 0.1.0
 */
export interface Options {
  /** The ledger of the tools, or its records. Records of other runs are ignored. */
  readonly ledger?: Pick<Ledger, "records"> | ReadonlyArray<Record>
  /**
   * The tolerance for times, in milliseconds. Default 0, which is right for virtual time. Real clocks need about 50.
   *
   * Time limits pause while a process is frozen or its log stalls, but the journal does not record the pause. G2 and
   * Z16 may then reject a correct run as too slow: raise the tolerance.
   */
  readonly tolerance?: number
  /**
   * Accepts runs that have not closed yet. Default `false`.
   *
   * Pass it for a session that no process has finished yet, and for a nested `Session.run` that never finished because
   * its parent was stopped.
   */
  readonly incomplete?: boolean
  /** Checks only these laws, by id. Default: {@link all}. */
  readonly laws?: ReadonlyArray<string>
}

/**
 * Splits a journal into its runs, each with its own events and records.
 *
 * @category Laws
 * @since 0.1.0
 */
export const runs = (journal: ReadonlyArray<Journal.Event>, options: Options = {}): ReadonlyArray<Run> => {
  return [...indexJournal(journal, options).runs.values()]
}

/** Differences below this many milliseconds are rounding errors. */
const roundingMillis = 1e-6

const indexJournal = (journal: ReadonlyArray<Journal.Event>, options: Options): Whole => {
  const { incomplete = false, ledger } = options
  const tolerance = (options.tolerance ?? 0) + roundingMillis
  const distinct = withDistinctIds(journal)
  const whole = new Whole(distinct.events)
  const eventsByRun = [...whole.all]
  const records = ledger === undefined ? undefined : "records" in ledger ? ledger.records : ledger
  for (const [id, events] of eventsByRun) {
    // a run that shares its id with another gets no ledger records, because a record identifies its run only by id
    const recordsOfRun = distinct.shared.has(id)
      ? undefined
      : records?.filter(({ run }) => (run === undefined ? eventsByRun.length === 1 : whole.idOf(run) === id))
    const index = makeIndex(
      events,
      recordsOfRun,
      (call) => ({
        all: whole.eventsInside(id, call),
        // if the call was left behind, its journal does not cover child runs that ended later
        certain: whole.eventsInside(id, call, (run) => !whole.outlives(run))
      }),
      (a, b) => whole.place(a) - whole.place(b)
    )
    whole.runs.set(id, { id, events, ledger: recordsOfRun, tolerance, incomplete, index, whole })
  }
  whole.addSessions({ tolerance, incomplete })
  return whole
}

/** Checks whether a run or a session is complete enough to be checked. */
const wholeJournalLaw = law(
  "G11",
  "Explainable",
  "The journal is whole.",
  (run, reportViolation) => {
    const opened = run.events.filter(({ type }) => type === "fanout.opened")
    const dropped = run.events.filter(({ type }) => type === "journal.dropped")
    if (opened.length === 0)
      reportViolation("fanout.opened is missing, so the run cannot be checked", run.events.slice(0, 1))
    if (opened.length > 1)
      reportViolation(
        "two overlapping runs share an id, so the laws cannot check them: give each its own runId",
        opened
      )
    if (dropped.length > 0) reportViolation("the journal has dropped events, so the run cannot be checked", dropped)
    if (opened.length === 1 && run.index.nodes.length === 0)
      reportViolation("the plan in fanout.opened cannot be read", opened)
  },
  ({ cohorts, events, opened, whole }, reportViolation) => {
    const openedEvents = events.filter((event) => event.type === "session.opened")
    const runs = cohorts.map(({ index }) => index.opened)
    if (opened === undefined)
      reportViolation("session.opened is missing, so the session cannot be checked", [events[0] ?? runs[0]])
    const wasOpenedWhileOpen = openedEvents.some((openedEvent, i) => {
      const previous = openedEvents[i - 1]
      if (previous === undefined) return false
      // a handler that was left behind may close its session after the next attempt has opened it again
      const leftBehindEvent = whole.leftBehind(previous.inside)
      const isSameCall = previous.inside?.call === openedEvent.inside?.call
      if (isSameCall && leftBehindEvent !== undefined && whole.place(leftBehindEvent) < whole.place(openedEvent))
        return false
      const eventsBetween = events.slice(events.indexOf(previous), events.indexOf(openedEvent))
      return !eventsBetween.some(({ type }) => type === "session.closed")
    })
    if (wasOpenedWhileOpen && opened?.fromLog !== true)
      reportViolation("the session was opened while it was open: two sessions have the same id", openedEvents)
  }
)

/**
 * Returns the violations in a journal, run by run, in the order of {@link all}.
 *
 * A journal may contain several runs, and sessions with all their fan-outs. If events of a run are missing, the only
 * violation is that of G11. Runs that share a `runId` such as `order` are named `order`, `order[2]`, and so on. The laws
 * cannot tell them apart if they overlap, or if an earlier one left a call behind: both cases also violate G11.
 *
 * @example
 * ```ts
 * import { Contract, Fanout, Journal, Plan } from "@toolscope/core"
 * import { Laws } from "@toolscope/testing"
 * import * as Effect from "effect/Effect"
 *
 * const journal = Journal.memory()
 * const plan = Plan.effect(Effect.succeed(1), Contract.readOnly)
 * await Effect.runPromise(Effect.provideService(Fanout.run(plan), Journal.Current, journal))
 * console.log(Laws.check(journal.events, { tolerance: 50 })) // => []
 * ```
 *
 * @category Run checks
 * @since 0.1.0
 */
export const check = (journal: ReadonlyArray<Journal.Event>, options: Options = {}): ReadonlyArray<Violation> => {
  const { laws } = options
  const unknownLawIds = laws?.filter((id) => !all.some((law) => law.id === id)) ?? []
  if (unknownLawIds.length > 0)
    throw new Error(`there is no law ${unknownLawIds.join(", ")}; choose from ${all.map(({ id }) => id).join(", ")}`)
  const chosenLaws = laws === undefined ? all : all.filter(({ id }) => laws.includes(id))
  const { runs, sessions } = indexJournal(journal, options)
  const runViolations = [...runs.values()].flatMap((run) => {
    if (run.whole.isTangled(run.id)) return []
    const incompleteness = wholeJournalLaw.check(run)
    return incompleteness.length > 0 ? incompleteness : chosenLaws.flatMap((law) => law.check(run))
  })
  const sessionViolations = [...sessions.values()].flatMap((session) => {
    const incompleteness = wholeJournalLaw.checkSession!(session)
    return incompleteness.length > 0 ? incompleteness : chosenLaws.flatMap((law) => law.checkSession?.(session) ?? [])
  })
  return [...runViolations, ...sessionViolations]
}

/**
 * Formats a violation: its law and message, then the events that prove it, one per line.
 *
 * @category Run checks
 * @since 0.1.0
 */
export const show: (violation: Violation) => string = showViolation

/**
 * Throws an error that lists all violations of a journal, if there are any. Works in every test runner.
 *
 * @category Run checks
 * @since 0.1.0
 */
export const expectLaws = (journal: ReadonlyArray<Journal.Event>, options: Options = {}): void => {
  const violations = check(journal, options)
  if (violations.length === 0) return
  const count = violations.length === 1 ? "" : ` in ${violations.length} places`
  throw new Error([`the journal breaks the laws${count}`, ...violations.map(show)].join("\n\n"))
}
