/** Runs the undo of one effect, and tries it again while its service is away. */
import * as Cause from "effect/Cause"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { judgeFailure } from "../../data/clients/judgeFailure.ts"
import { warnOnce } from "../../data/mistakes.ts"
import type { CallSpec } from "../../plan/node.ts"
import type { KnownEffect } from "../../run/effects.ts"
import type { CallFacts } from "../../run/facts.ts"
import type { LiveRun } from "../state/liveRun.ts"
import type { BoundUndo } from "./state/runUndos.ts"

const firstPauseMillis = 100

export interface UndoAllowance {
  /** When the time limit ends, in the time of `Engine.activeMillis`. */
  readonly endsAt: number
  /** How many effects share the time until then, including this one. */
  readonly effectCount: number
  /** Whether this process still owns the undo. */
  readonly mayRetry: () => boolean
}

/**
 * Fails with the error of the last try. Each remaining effect has an equal share of the time in which to begin its
 * tries, and one share is left for the last try to end. So a service that stays away does not starve the other undos.
 */
export const undoWithRetries = (
  live: LiveRun,
  call: CallFacts,
  effect: KnownEffect,
  undo: BoundUndo,
  { effectCount, endsAt, mayRetry }: UndoAllowance
): Effect.Effect<unknown, unknown> => {
  const { engine } = live
  const { hasValue, value } = effect
  const startedAt = engine.activeMillis()
  const lastTryAt = startedAt + (endsAt - startedAt) / (effectCount + 1)
  const tryOnce = Effect.scoped(Effect.suspend(() => undo(hasValue ? Option.some(value) : Option.none())))
  const tryWithBackoff = (backoffMillis: number): Effect.Effect<unknown, unknown> =>
    Effect.catchCause(tryOnce, (cause) => {
      const nowMillis = engine.clock.currentTimeMillisUnsafe()
      const { outlook, request, retryAfterMillis } = judgeFailure(Cause.squash(cause), { nowMillis })
      // an undo whose answer was lost may have happened, and a refund without a key would then be paid twice
      const mayRepeat = outlook === "outage" && request !== "lost"
      const pauseMillis = Math.max(backoffMillis, retryAfterMillis)
      const hasTime = engine.activeMillis() + pauseMillis <= lastTryAt
      if (!hasTime || Cause.hasInterrupts(cause) || !mayRepeat) return Effect.failCause(cause)
      return Effect.andThen(engine.clock.sleep(Duration.millis(pauseMillis)), () =>
        mayRetry() ? tryWithBackoff(2 * backoffMillis) : Effect.failCause(cause)
      )
    })
  const tries = tryWithBackoff(firstPauseMillis)
  return engine.job?.heldUndos.guard(live, call, effect, tries) ?? tries
}

/** Without a log, no inbox lists the write, and its plan may well succeed. So the default logger must say it too. */
export const warnOfFailedUndo = (live: LiveRun, spec: CallSpec, error: string): void => {
  const wasLogged = live.warn(spec, `could not be undone: ${error}`)
  if (wasLogged || live.engine.job !== undefined) return
  const { services } = live.context
  warnOnce(`"${spec.tool.name}" could not be undone, so its write may remain: ${error}`, { services })
}
