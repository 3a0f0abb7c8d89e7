/**
 * Keeps an undo from overtaking its write. The undo waits until that write has landed, for at most the limit `undo`, and
 * every undo limit in its tree of runs grows by that wait.
 */
import * as Effect from "effect/Effect"
import type { CallSpec } from "../../plan/node.ts"
import { nowOf, whileDelayed } from "../calls/delays.ts"
import { awaitLanding, findLastToLand, listInFlight } from "../calls/inFlight.ts"
import { LandingWaits } from "../state/landingWaits.ts"
import type { Engine, LiveRun } from "../state/liveRun.ts"

export const undoneTooEarlyMessage =
  "its undo has run, but its request may still land: lower landsWithin, or raise undo"

export const outermostOf = (live: LiveRun): LiveRun =>
  live.caller === undefined ? live : outermostOf(live.caller.live)

/** The milliseconds by which an undo limit of `limitMillis` over these runs grows. Landings at most double it, and an outage has its own end. */
export const undoExtensionMillis = (runs: ReadonlyArray<LiveRun>, limitMillis: number): number => {
  const trees = [...new Set(runs.map(outermostOf))]
  const waitedMillis = trees.reduce((sum, { landingWaits }) => sum + (landingWaits?.undoMillis ?? 0), 0)
  const outageMillis = trees.reduce((sum, live) => sum + (live.engine.job?.heldUndos.waitedMillisIn(live) ?? 0), 0)
  return Math.min(waitedMillis, limitMillis) + outageMillis
}

/** Calls `onElapsed` after `millis` and the extension, which may grow meanwhile. */
export const armUndoLimit = (
  engine: Engine,
  undo: { readonly isOver: boolean },
  millis: number,
  extensionMillis: () => number,
  onElapsed: () => void
): void => {
  const at = engine.activeMillis() + millis
  const arm = (granted: number): void =>
    engine.armLimit(undo, at + granted, () => {
      if (undo.isOver) return
      if (extensionMillis() > granted) arm(extensionMillis())
      else onElapsed()
    })
  arm(0)
}

/** Waits until the effect with this key has landed. Returns `false` at once if that takes longer than `limitMillis`. */
export const awaitLandingBeforeUndo = (
  live: LiveRun,
  spec: CallSpec,
  key: string,
  limitMillis: number
): Effect.Effect<boolean> => {
  const requests = listInFlight(live.context, live.engine).filter((request) => request.key === key)
  if (requests.length === 0) return Effect.succeed(true)
  const { landsAt: until, tool } = findLastToLand(requests)
  const now = nowOf(live.engine)
  if (until - now > limitMillis) return Effect.succeed(false)
  const waits = (outermostOf(live).landingWaits ??= new LandingWaits())
  waits.addUndoWait(now, until)
  return Effect.as(
    whileDelayed(live, spec, { before: "undo", key, tool, until }, awaitLanding(live.engine, requests)),
    true
  )
}
