/**
 * Answers a health route. Callers share one statement, so that they cannot use up the connections of a slow log.
 */
import type { Look } from "@toolscope/core/internal/shared/chats"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type * as Scope from "effect/Scope"
import type { Health } from "./figures.ts"
import { reallySleep } from "./processes.ts"
import type { Worker } from "./worker.ts"

const timeoutMillis = 2_000

export const makeHealth = Effect.fnUntraced(function* (
  worker: Worker
): Effect.fn.Return<Effect.Effect<Health>, never, Scope.Scope> {
  const scope = yield* Effect.scope
  let asking: Fiber.Fiber<Look, unknown> | undefined
  let inbox: Pick<Health, "inboxEntries"> = {}

  const ask = Effect.gen(function* () {
    if (asking === undefined || asking.pollUnsafe() !== undefined)
      asking = yield* Effect.forkIn(Effect.flatMap(Clock.currentTimeMillis, worker.rows.look), scope)
    const exit = yield* Effect.raceFirst(Fiber.await(asking), Effect.as(reallySleep(timeoutMillis), undefined))
    return exit?._tag === "Success" ? exit.value : undefined
  })

  const isClosing = (): boolean => worker.isClosed() || worker.timeLeft.isDraining

  return Effect.gen(function* (): Effect.fn.Return<Health> {
    const found = isClosing() ? undefined : yield* ask
    if (found?.inbox !== undefined)
      inbox = { inboxEntries: found.inbox.tallies.reduce((sum, { count }) => sum + count, 0) }
    const figures = { ...worker.figures(found), ...inbox }
    if (isClosing()) return { isReady: false, reason: "closing", ...figures }
    return found === undefined
      ? { isReady: false, reason: "logUnavailable", ...figures }
      : { isReady: true, ...figures }
  })
})
