/**
 * Answers a health route. Callers share one statement, so that they cannot use up the connections of a slow log.
 */
import type { Poll } from "@toolscope/core/internal/shared/chats"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type * as Scope from "effect/Scope"
import type { Health } from "./figures.ts"
import { sleepInRealTime } from "./processes.ts"
import type { Worker } from "./worker.ts"

const timeoutMillis = 2_000

export const makeHealth = Effect.fnUntraced(function* (
  worker: Worker
): Effect.fn.Return<Effect.Effect<Health>, never, Scope.Scope> {
  const scope = yield* Effect.scope
  let pendingPoll: Fiber.Fiber<Poll, unknown> | undefined
  let inbox: Pick<Health, "inboxEntries"> = {}

  const pollLog = Effect.gen(function* () {
    if (pendingPoll === undefined || pendingPoll.pollUnsafe() !== undefined)
      pendingPoll = yield* Effect.forkIn(Effect.flatMap(Clock.currentTimeMillis, worker.rows.look), scope)
    const exit = yield* Effect.raceFirst(Fiber.await(pendingPoll), Effect.as(sleepInRealTime(timeoutMillis), undefined))
    return exit?._tag === "Success" ? exit.value : undefined
  })

  const isClosing = (): boolean => worker.isClosed() || worker.timeLeft.isDraining

  return Effect.gen(function* (): Effect.fn.Return<Health> {
    const snapshot = isClosing() ? undefined : yield* pollLog
    if (snapshot?.inbox !== undefined)
      inbox = { inboxEntries: snapshot.inbox.tallies.reduce((sum, { count }) => sum + count, 0) }
    const stats = { ...worker.readWorkStats(snapshot), ...inbox }
    if (isClosing()) return { isReady: false, reason: "closing", ...stats }
    return snapshot === undefined ? { isReady: false, reason: "logUnavailable", ...stats } : { isReady: true, ...stats }
  })
})
