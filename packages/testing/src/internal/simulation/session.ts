/**
 * Runs a complete session in its own world: its planner makes its moves, and the session closes. Then watches work that
 * was left behind for a long time.
 */
import { Journal, PlanDocument, type PlanError, Quarantine, Session } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Logger from "effect/Logger"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { agentsOf, type Move, type SessionScenario } from "../../Arbitraries.ts"
import * as Ledger from "../../Ledger.ts"
import { addSeed } from "./random.ts"
import { aftermathMillis, makeStrategy } from "./runScenario.ts"
import { type Hang, World } from "./world.ts"

/** The results of a session. */
export interface SessionTrace {
  readonly events: ReadonlyArray<Journal.Event>
  readonly ledger: Ledger.Ledger
  /** How the planner's fiber ended. `undefined` if it hung. */
  readonly exit: Exit.Exit<unknown, unknown> | undefined
  /** How each requested fan-out ended. */
  readonly exits: ReadonlyArray<Exit.Exit<unknown, unknown>>
  readonly hang: Hang | undefined
}

interface DecodedMove extends Omit<Move, "plan"> {
  readonly document: Effect.Success<ReturnType<typeof PlanDocument.decode>> | undefined
}

export const simulateSession = (scenario: SessionScenario): Effect.Effect<SessionTrace, PlanError.PlanError> =>
  Effect.gen(function* () {
    const outer: { session: Session.Session | undefined } = { session: undefined }
    const tools = agentsOf(scenario.tools, () => outer.session)
    const moves: Array<DecodedMove> = []
    for (const { plan, ...move } of scenario.planner)
      moves.push({ ...move, document: plan === undefined ? undefined : yield* PlanDocument.decode(plan, tools) })
    // check the options first: without valid ones we need no world
    const options = scenario.session as Session.Options
    yield* Effect.scoped(Session.make(options))
    return yield* Effect.promise((signal) =>
      runInWorld(scenario, moves, options, signal, (session) => {
        outer.session = session
      })
    )
  })

const runInWorld = async (
  { schedule }: SessionScenario,
  moves: ReadonlyArray<DecodedMove>,
  options: Session.Options,
  signal: AbortSignal,
  onSessionOpened: (session: Session.Session) => void
): Promise<SessionTrace> => {
  const world = new World({ strategy: makeStrategy(schedule), together: schedule.order !== "plain", signal })
  const journal = Journal.memory()
  const ledger = Ledger.memory()
  const context = Context.empty().pipe(
    // hostile tools would cause thousands of warnings
    Context.add(Logger.CurrentLoggers, new Set()),
    addSeed(schedule.seed),
    Context.add(Journal.Current, journal),
    Context.add(Ledger.Current, ledger),
    Context.add(Quarantine.Current, Quarantine.make())
  )
  const exits: Array<Exit.Exit<unknown, unknown>> = []
  const planner = world.spawn(
    Effect.gen(function* () {
      const scope = Scope.makeUnsafe()
      const session = yield* Effect.provideService(Session.make({ id: "session", ...options }), Scope.Scope, scope)
      onSessionOpened(session)
      yield* makeMoves(session, scope, moves, exits)
      yield* Scope.close(scope, Exit.void)
    }),
    context
  )
  const hang = await world.run(() => planner.exit !== undefined)
  const finalHang = hang ?? (await world.runUntil(world.now + aftermathMillis))
  return { events: journal.events, ledger, exit: planner.exit, exits, hang: finalHang }
}

/** Makes the moves, and waits for all requested fan-outs. */
const makeMoves = (
  session: Session.Session,
  scope: Scope.Closeable,
  moves: ReadonlyArray<DecodedMove>,
  exits: Array<Exit.Exit<unknown, unknown>>
): Effect.Effect<void> =>
  Effect.gen(function* () {
    const settled = {
      count: 0,
      waiting: undefined as { readonly until: number; readonly done: Deferred.Deferred<void> } | undefined
    }
    const outcomes = yield* Effect.provideService(session.outcomes, Scope.Scope, scope)
    yield* Effect.forkChild(
      Stream.runForEach(outcomes, () =>
        Effect.sync(() => {
          settled.count++
          const { waiting } = settled
          if (waiting !== undefined && settled.count >= waiting.until) Deferred.doneUnsafe(waiting.done, Effect.void)
        })
      )
    )
    const moveFibers: Array<Fiber.Fiber<unknown, unknown>> = []
    for (const { despite, does: action, document, when } of moves) {
      if ("millis" in when) yield* Effect.sleep(when.millis)
      else {
        const done = Deferred.makeUnsafe<void>()
        settled.waiting = { until: settled.count + when.outcomes, done }
        // limit the wait, because there may be no further outcome
        yield* Effect.raceFirst(Deferred.await(done), Effect.sleep(maxOutcomeWaitMillis))
      }
      if (action === "cancel") moveFibers.push(yield* Effect.forkChild(session.cancel("the planner gave up")))
      else if (action === "close") moveFibers.push(yield* Effect.forkChild(Scope.close(scope, Exit.void)))
      else if (action === "interrupt") {
        const moveFiber = moveFibers.at(-1)
        if (moveFiber !== undefined) yield* Effect.forkChild(Fiber.interrupt(moveFiber))
      } else if (document !== undefined) {
        const { plan, settings } = document
        const leftBehindIds = despite === true ? session.quarantine.list().map(({ id }) => id) : []
        const runFanout = session[action](plan, { ...settings, despite: leftBehindIds })
        moveFibers.push(yield* Effect.forkChild(runFanout, { startImmediately: true }))
      }
    }
    for (const moveFiber of moveFibers) exits.push(yield* Fiber.await(moveFiber))
    yield* session.drained
  })

/** Milliseconds to wait for outcomes that may never come. */
const maxOutcomeWaitMillis = 60

/** Formats each exit that contains a defect. The caller of a fan-out must never see one. */
export const describeDefects = (exits: SessionTrace["exits"]): ReadonlyArray<string> =>
  exits.flatMap((exit) =>
    Exit.isFailure(exit) && exit.cause.reasons.some(Cause.isDieReason) ? [Cause.pretty(exit.cause)] : []
  )
