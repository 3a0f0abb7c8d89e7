/** Tracks work that a run has left behind, until it ends. */
import type * as Fiber from "effect/Fiber"
import type { LeftBehind } from "../../../Quarantine.ts"
import { type CallSpec, firstOrdinal, idempotencyKeyOf } from "../../plan/node.ts"
import { attachOrigin, readOrigin } from "../agents/state/turn.ts"
import type { LiveRun } from "../state/liveRun.ts"
import { landsWithinMillisOf } from "../../duplicates/writes.ts"
import { markRequestLanded } from "../state/inFlight.ts"
import { nowOf } from "./delays.ts"
import { markInFlight } from "./inFlight.ts"
import type { CallFacts } from "../../run/facts.ts"

/**
 * Lists an attempt or an undo in the quarantine until `fiber` ends. Pass `unseenServer` if the work runs on a server
 * that will not report its end.
 */
export const keepInQuarantine = (
  live: LiveRun,
  call: CallFacts,
  details: Pick<LeftBehind, "attempt" | "mayAct" | "undo" | "endUnseen">,
  fiber: Fiber.Fiber<unknown, unknown>,
  unseenServer?: string
): void => {
  const { context, engine, run } = live
  const { spec } = call
  const { id, index, tool } = spec
  const since = engine.clock.currentTimeMillisUnsafe()
  const entry = { id: `${run.id}${id}#${details.attempt}`, runId: run.id, call: id, tool: tool.name, ...details, since }
  attachOrigin(entry, {
    run,
    call,
    session: engine.job?.home.id,
    fiber,
    unseenAt: unseenServer
  })
  context.quarantine.add(entry)
  const isUnansweredByServer = unseenServer === undefined && readOrigin(entry).cancellingServer !== undefined
  if (details.mayAct && isUnansweredByServer) markCancelledInFlight(live, spec, fiber)
  else if (details.mayAct && details.undo !== true && unseenServer === undefined) markStillRunning(live, call)
  if (details.mayAct && unseenServer === undefined)
    engine.job?.lateWork.holdWhileRunning(run.opening.place, index, fiber)
  const writesOfWatcher = details.mayAct ? context.watch?.rootWatcher.memory.leftBehindWrites.add(entry) : undefined
  fiber.addObserver(() => writesOfWatcher?.delete(entry))
  fiber.addObserver(() => context.quarantine.remove(entry))
}

/** How long a server may still work on a cancelled call that it has not answered, unless a `landsWithin` says otherwise. */
const cancelledCallLandsWithinMillis = 30_000

/** A correct MCP server never answers a cancelled call, so its write is in flight from the stop on, and not from its end. */
const markCancelledInFlight = (live: LiveRun, spec: CallSpec, fiber: Fiber.Fiber<unknown, unknown>): void => {
  const stoppedAt = nowOf(live.engine) - live.drainMillis
  const landsAt = stoppedAt + landsWithinMillisOf(spec.contract, live.context.services, cancelledCallLandsWithinMillis)
  const request = markInFlight(live, spec, idempotencyKeyOf(live.run.opening, spec, firstOrdinal), landsAt)
  if (request !== undefined) fiber.addObserver(() => markRequestLanded(request))
}

/** A handler that still runs has not lost its answer, although the log shows it so. The quarantine holds later writes back. */
const markStillRunning = (live: LiveRun, { history, spec }: CallFacts): void => {
  const committingKeys = history.ownEffects.map(({ key }) => key)
  for (const key of new Set([idempotencyKeyOf(live.run.opening, spec, firstOrdinal), ...committingKeys]))
    markInFlight(live, spec, key, /* landsAt */ nowOf(live.engine))
}

/** Records in an open run that all its work left behind has ended, if that is so. Then does the same for its ancestors. */
export const recordIfDrained = (live: LiveRun): void => {
  const { caller, run } = live
  if (!live.isOver && !run.isDrained && live.leftBehind.hasEnded) live.recordNote({ type: "drained" })
  if (caller !== undefined) recordIfDrained(caller.live)
}
