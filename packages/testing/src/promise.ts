/**
 * `Sweep.everyFault` for the jobs of `@toolscope/promise`. Works in any test runner.
 *
 * @category Observe and test
 * @since 0.4.0
 */
import { Session } from "@toolscope/core"
import type { JobSignal, RunSessionOptions, SessionContext } from "@toolscope/promise"
import { coreSignalOf, makeSweepJob } from "@toolscope/promise/internal/shared/sweep"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { hasProperty, isFunction } from "effect/Predicate"
import * as Random from "effect/Random"
import { checkFaultArguments } from "./internal/faults/checks.ts"
import { awaitAsEffect } from "./internal/faults/promises.ts"
import type { Subject as AnySubject } from "./internal/faults/runTrial.ts"
import { searchFaults } from "./internal/faults/search.ts"
import { sweptSessionId, inspectValue } from "./internal/faults/trial.ts"
import type { Aftermath, FaultOptions, FaultsSwept, People, SweptSignal } from "./internal/faults/types.ts"

export { FaultError } from "./internal/faults/error.ts"
export { request } from "./internal/faults/promises.ts"
export type { Aftermath, FaultOptions, FaultsSwept, SweptSignal } from "./internal/faults/types.ts"

type Program<A> = (session: SessionContext) => A | PromiseLike<A>
type WithTools<A> = { readonly program: Program<A> } & Partial<Pick<RunSessionOptions, "tools">>
type Route<A> = {
  /**
   * The job of a route that gives `runSession` a new id for each request. Nothing replays it: after a crash, a stop or a failure,
   * the client sends its request again.
   *
   * @since 0.9.0
   */
  readonly reply: Program<A>
} & Partial<Pick<RunSessionOptions, "owner" | "tools">>

/**
 * The test that {@link everyFault} runs.
 *
 * @since 0.4.0
 */
export interface Subject<World, A> extends Pick<People, "answer"> {
  /**
   * The signals that the job gets, in their order.
   *
   * @since 0.14.0
   */
  readonly signals?: ReadonlyArray<SweptSignal<JobSignal<any, any>>>
  /** Makes the world of one run: the fake services, which survive a crash. */
  readonly setup: () => World | PromiseLike<World>
  /** Called for each process. Returns the job for `runSession`. Without its `tools`, each failed undo passes to a person. */
  readonly start: (world: World) => Program<A> | WithTools<A> | PromiseLike<Program<A> | WithTools<A>>
  /** Throws, rejects or returns `false` if the world is wrong. A job that was stopped counts as rejected. */
  readonly invariant: (world: World, result: PromiseSettledResult<A>, aftermath: Aftermath) => unknown
}

/**
 * The test of a route, for {@link everyFault}.
 *
 * @since 0.9.0
 */
export interface RouteSubject<World, A> extends Omit<Subject<World, A>, "answer" | "signals" | "start"> {
  /** Called for each process. `owner` and `tools` are the options of `runSession`. */
  readonly start: (world: World) => Route<A> | PromiseLike<Route<A>>
}

/** Wraps the job of a route, so that each request runs it in a session with a new random id. */
const wrapRouteJob = <A>({ owner, reply, tools: givenTools = [] }: Route<A>): object => {
  const makeJob = (id: string) => makeSweepJob(reply, { id, tools: givenTools })
  const { tools } = makeJob(sweptSessionId)
  const run = Effect.flatMap(Random.nextIntBetween(0, 2 ** 48), (randomSuffix) => {
    const id = `${sweptSessionId}-${randomSuffix}`
    return Session.run(makeJob(id).program, { id, tools, ...(owner !== undefined && { owner }) })
  })
  return { reply: run, tools }
}

const isRoute = <A>(started: unknown): started is Route<A> =>
  hasProperty(started, "reply") && isFunction(started.reply) && !hasProperty(started, "program")

const toSettledResult = <A>(exit: Exit.Exit<A, unknown>): PromiseSettledResult<A> =>
  Exit.isSuccess(exit)
    ? { status: "fulfilled", value: exit.value }
    : { status: "rejected", reason: Cause.squash(exit.cause) }

/**
 * Runs a job once undisturbed, and then once for each crash, lost answer, stop, and failure of an undo or a probe.
 * The sweep also disturbs each HTTP request, and lets writes take effect after their timeout. For a `reply`, it tries a
 * second request and a double click.
 * Rejects with a {@link FaultError} at the first run that breaks the invariant, diverges or hangs.
 *
 * If a client of your route repeats its request under a new id, let `start` return `{ reply: program, tools, owner }`, and the sweep
 * sends both requests. It does not run your inbox's worker, so a job that a crash has left unfinished stays in `looseEnds`.
 *
 * If a tool calls a fake service instead of a real server, wrap that call in {@link request}. The sweep cannot halt a promise anywhere else.
 *
 * @category Sweeps
 * @since 0.4.0
 */
export const everyFault: {
  <World, A>(subject: Subject<World, A> | RouteSubject<World, A>, options?: FaultOptions): Promise<FaultsSwept>
  // Keep this overload last: users derive the type of their subject with `Parameters`, which reads the last signature.
  <World, A>(subject: Subject<World, A>, options?: FaultOptions): Promise<FaultsSwept>
} = async <World, A>(
  subject: Subject<World, A> | RouteSubject<World, A>,
  options: FaultOptions = {}
): Promise<FaultsSwept> => {
  await Effect.runPromise(checkFaultArguments(subject, options))
  const start = async (world: World) => {
    const started = await subject.start(world)
    if (isRoute<A>(started)) return wrapRouteJob(started)
    const { program, tools } = (typeof started === "function" ? { program: started } : Object(started)) as Partial<
      WithTools<A>
    >
    if (typeof program !== "function")
      throw new TypeError(
        `start must return a function or { program, tools }, or { reply } for a route, got ${inspectValue(started)}`
      )
    return makeSweepJob(program, { id: sweptSessionId, ...(tools && { tools }) })
  }
  const { signals, ...others } = subject as Subject<World, A>
  const effectSubject: AnySubject = {
    ...others,
    ...(signals && { signals: signals.map((one) => ({ ...one, signal: coreSignalOf(one.signal) })) }),
    setup: awaitAsEffect(subject.setup),
    start: (world: World) => awaitAsEffect(() => start(world)),
    invariant: (world: World, exit, aftermath) => subject.invariant(world, toSettledResult<A>(exit), aftermath)
  }
  return Effect.runPromise(searchFaults(effectSubject, options))
}
