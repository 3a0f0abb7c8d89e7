/**
 * Runs the code of a `Program` for one request: decodes its input, provides its services, and runs it in its session.
 *
 * A success comes back as its *reply*, which is the caller's result as text. If the code returns `Program.again`, an
 * `EndedRound` comes back instead. `runAndStore.ts` stores what follows from either.
 *
 * A request names its *incarnation*, a random number that tells a job from a deleted one with the same id.
 */
import { type JobRunner, SessionService } from "@toolscope/core/internal/shared/inbox"
import { describeErrorForEntry, GivenUp } from "@toolscope/core/internal/shared/runners"
import * as Journal from "@toolscope/core/Journal"
import { LogError } from "@toolscope/core/Log"
import type * as Session from "@toolscope/core/Session"
import { CurrentJobRun } from "@toolscope/durable/internal/shared/runners"
import * as Cause from "effect/Cause"
import * as Entity from "effect/cluster/Entity"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import { Scope } from "effect/Scope"
import { ParentSpan } from "effect/Tracer"
import { Runner } from "../Runner.ts"
import { serviceNameOfProgram } from "./definition.ts"
import { buildWhenAwaited } from "./lateServices.ts"
import { type Own, replayOnly, runSession, unlessDeleted } from "./runSession.ts"
import type { StoredJob, StoredRequest } from "./storedJob.ts"
import { OwnKeyDigest } from "./lines/turns.ts"
import { EndedRound, runRound } from "./rounds.ts"
import type { DeliveryTry, Implementation } from "./delivery.ts"
import type { Failure } from "./failures.ts"

/**
 * For a layer without `maxCrashes`. To save writes, a runner begins to count only after a job's first crash, so it
 * gives the job up after five. A user's own `maxCrashes` counts from the first.
 */
const defaultMaxCrashes = 4

/** Whether this runner has lost the log for now: it may be usable later, or belong to another runner by then. */
export const isLogLost = (error: unknown): boolean =>
  error instanceof LogError && ["Replaced", "Unavailable", "Full"].includes(error.reason._tag)

/** A job inherits only these services from its request. Otherwise the cluster's `SqlClient` would replace a tool's own. */
const pickInherited = Context.pick(Scope, ParentSpan, Entity.CurrentAddress)

/** Encodes the result inside the job. A value that breaks its schema is then a defect of an unfinished job, which reaches a person. */
const encodeReply = <I, A, E>(
  { messages }: Implementation<I, A, E>,
  id: string,
  value: A
): Effect.Effect<string, never, Runner> =>
  Effect.catchDefect(messages.reply.encode(id, Exit.succeed(value)), (cause) =>
    Effect.die(new Error(`its result does not fit the schema success: ${describeErrorForEntry(cause)}`, { cause }))
  )

/** The options of `Session.run` that follow from the Program's layer. */
const makeSessionOptions = <I, A, E>(
  { findOwner, settings }: Implementation<I, A, E>,
  job: StoredJob,
  input: I,
  retryRules: JobRunner | undefined
): Pick<Session.ResumableOptions, "maxCrashes" | "owner" | "tools"> => {
  // The option `owner` names the job's user. The first tick stores it, and each replay must give the same, so a job that
  // began before the layer had that option continues without it.
  const hasBegunWithoutOwner = job.ticks[0] !== undefined && job.ticks[0].job?.owner === undefined
  const ownerOption = findOwner === undefined || hasBegunWithoutOwner ? {} : { owner: findOwner(input) }
  // false if the layer has its own `maxCrashes`, and in a test that kills jobs on purpose
  const usesDefaultCrashLimit = retryRules?.defaultCrashCounting !== undefined
  return { ...settings, ...(usesDefaultCrashLimit && { maxCrashes: defaultMaxCrashes }), ...ownerOption }
}

/**
 * `job` is the stored state before this run. `stopped` completes when somebody stops the job.
 *
 * `retryRules` tell the core how this runner tries failed calls again. They are absent if the request only replays the
 * job for its result. No call is then held, and each failure reaches the code.
 */
const runCode = Effect.fnUntraced(function* <I, A, E>(
  program: Implementation<I, A, E>,
  { id, journal, request: { incarnation, onlyReplays }, run: cacheOfReads, stopped }: DeliveryTry,
  job: StoredJob,
  { keyDigest, request: inputText }: Pick<StoredRequest, "keyDigest" | "request">,
  retryRules: JobRunner | undefined
): Effect.fn.Return<string | EndedRound, Failure<E>, Runner | Scope> {
  const { layerServices, makeOwnServices, messages, name } = program
  const runner = yield* Runner
  const input = yield* messages.request.decode(id, inputText)
  // the layer's option `services` builds further services for each job, but only when the core asks for them below
  const jobServices = makeOwnServices && (yield* buildWhenAwaited(makeOwnServices(input)))
  const code = runRound(runner, program, job, input).pipe(
    // the tag tells an error of the job's code from those of its session, such as `Suspended`
    Effect.mapError((error): Own<E> => ({ _tag: "Own", error })),
    Effect.flatMap((value): Effect.Effect<string | EndedRound> =>
      value instanceof EndedRound
        ? Effect.succeed(value)
        : Effect.provideService(encodeReply(program, id, value), Runner, runner)
    )
  )
  const options = { ...makeSessionOptions(program, job, input, retryRules), id, log: runner.log, drain: runner.drain }
  const run = { code, options, incarnation, stopped }
  // A job that an old release has ended has no stored input, so we cannot tell whether this request has the same one.
  // Such a request (`onlyReplays`) may replay the job to get its result, but must begin no call.
  const checkedRun = unlessDeleted(runner.log, id, incarnation, onlyReplays ? replayOnly(run) : runSession(run, job))
  return yield* checkedRun.pipe(
    Effect.provideService(Journal.Current, journal),
    // lets the log reuse what this request has already read of the job
    Effect.provideService(CurrentJobRun, cacheOfReads),
    // Jobs with an equal `key` run one at a time, so a child with this job's key could never begin, and is refused.
    Effect.provideService(OwnKeyDigest, keyDigest),
    // Tells the core that this Program runs the job. Once the session is open, the core awaits the job's own services, and provides them.
    Effect.provideService(SessionService, {
      session: id,
      // the Program's name, with the prefix under which the log stores it
      name: serviceNameOfProgram(name),
      runner: retryRules,
      awaitServices: jobServices?.await
    }),
    // outside `Session.run`, or these services would replace the clock that stores sleeps
    Effect.updateContext((request: Context.Context<never>) => Context.merge(layerServices, pickInherited(request))),
    // A stop runs the code once more, to undo its writes, and then fails as `Stopped` whatever happened in that run.
    // If the option `services` has died, no undo could run, so report that defect instead.
    Effect.catchCause((cause) => Effect.failCause(jobServices?.findDefect() ?? cause))
  )
}, Effect.scoped)

/** Runs the job, and returns how that went. Fails only if the log is lost. */
export const tryJob = Effect.fnUntraced(function* <I, A, E>(
  ...parameters: Parameters<typeof runCode<I, A, E>>
): Effect.fn.Return<Exit.Exit<string | EndedRound, Failure<E>>, LogError, Runner> {
  const exit = yield* Effect.exit(runCode(...parameters))
  if (Exit.isSuccess(exit)) return exit
  const error = Option.getOrUndefined(Cause.findErrorOption(exit.cause))
  if (error?._tag === "LogError" && isLogLost(error)) return yield* error
  // an interruption is not a result: the cluster decides whether to deliver the request again
  if (Cause.hasInterruptsOnly(exit.cause)) return yield* Effect.failCause(exit.cause as Cause.Cause<never>)
  // If the log has not stored the job's end, the session would count as running until this process exits. The exception
  // is a job that has reached `maxCrashes`: it has not opened its session, which must still look crashed to its next request.
  if (!(error instanceof GivenUp)) yield* Effect.ignore((yield* Runner).log.release(parameters[1].id))
  return exit
})
