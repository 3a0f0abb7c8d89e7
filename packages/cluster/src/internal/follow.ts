/**
 * Runs a plan on the cluster, and streams what happens, until there is a result. The session may move between runners meanwhile.
 */
import type { LogError } from "@toolscope/core/Log"
import * as Session from "@toolscope/core/Session"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schedule from "effect/Schedule"
import type { Scope } from "effect/Scope"
import * as Stream from "effect/Stream"
import type { Line, PlanRequest } from "../Api.ts"
import type { ProgramError } from "../ProgramError.ts"
import { Runner } from "../Runner.ts"
import { watchOwner } from "./caller.ts"
import { Plans } from "./plans.ts"
import { entityOf } from "./protocol.ts"

type Line = typeof Line.Type

/** Proxies and clients close a connection that is silent for a minute or more. */
const pulse = "15 seconds"

/** Returns only once the session is running or the request is stored, so that a stop cannot arrive first and a disconnect cannot lose the request. */
export const follow = (
  id: string,
  request: typeof PlanRequest.Type
): Effect.Effect<Stream.Stream<Line>, ProgramError | LogError, Runner | Scope> =>
  Effect.gen(function* () {
    const { log } = yield* Runner
    const incarnation = yield* log.incarnation(id)
    const hasBegun = Deferred.makeUnsafe<void>()
    const lines = Stream.tap(linesOf(id, request), ({ end, event }) =>
      (end ?? event) === undefined ? Effect.void : Deferred.succeed(hasBegun, undefined)
    )
    const queue = yield* Stream.toQueue(lines, { capacity: 64 })
    // a session without an owner, or one whose calls are silent, gives no sign that it has our request
    yield* Effect.timeoutOrElse(Deferred.await(hasBegun), {
      duration: "2 seconds",
      // after a deletion, this second request would start a new session
      orElse: () => log.unlessDeleted(id, incarnation, Plans.start(id, request))
    })
    return Stream.fromQueue(queue)
  })

const linesOf = (id: string, request: typeof PlanRequest.Type): Stream.Stream<Line, never, Runner> =>
  Stream.unwrap(
    Effect.sync(() => {
      const [isReady, isOver] = [Deferred.makeUnsafe<void>(), Deferred.makeUnsafe<void>()]
      const events = watchOwner({ name: Plans.name, entity: entityOf(Plans.name) }, id).pipe(
        Stream.retry(Schedule.spaced("1 second")),
        Stream.tap((event) => (event === undefined ? Deferred.succeed(isReady, undefined) : Effect.void)),
        Stream.map((event): Line => (event === undefined ? {} : { event: event })),
        Stream.ensuring(Deferred.succeed(isOver, undefined)),
        Stream.orDie
      )
      // we wait a second for the stream of events at each end, and no longer, because the request has to be stored soon
      const moment = (what: Deferred.Deferred<void>) => Effect.timeoutOption(Deferred.await(what), "1 second")
      const end = Effect.andThen(moment(isReady), Effect.tap(endOf(id, request), moment(isOver)))
      const alive = Stream.map(Stream.tick(pulse), (): Line => ({}))
      return Stream.merge(events, alive).pipe(
        Stream.merge(Stream.fromEffect(end)),
        Stream.takeUntil(({ end }) => end !== undefined)
      )
    })
  )

const endOf = (id: string, request: typeof PlanRequest.Type): Effect.Effect<Line, never, Runner> =>
  Effect.gen(function* () {
    const result = yield* Effect.result(Plans.run(id, request))
    if (Result.isSuccess(result)) return { end: { report: result.success } }
    const error = result.failure
    if (error._tag === "ProgramError" && (error.reason._tag === "Suspended" || error.reason._tag === "Stopped")) {
      const { log } = yield* Runner
      const runs = yield* Effect.result(Session.runs(log, id))
      const last = Result.isSuccess(runs) ? runs.success.at(-1) : undefined
      if (last !== undefined) return { end: { report: last.report } }
    }
    const _tag = error._tag === "ProgramError" ? error.reason._tag : error._tag
    return { end: { error: { _tag, message: error.message } } }
  })
