/** Tracks work that a run has left behind, until it ends. */
import type * as Fiber from "effect/Fiber"
import type { LeftBehind } from "../../../Quarantine.ts"
import type { CallSpec } from "../../plan/node.ts"
import { attachOrigin } from "../agents/state/turn.ts"
import type { LiveRun } from "../state/liveRun.ts"

/**
 * Lists an attempt or an undo in the quarantine until `fiber` ends. Pass `unseenServer` if the work runs on a server
 * that will not report its end.
 */
export const keepInQuarantine = (
  { context, drainMillis, engine, run }: LiveRun,
  { id: call, index, tool }: CallSpec,
  details: Pick<LeftBehind, "attempt" | "mayAct" | "undo" | "endUnseen">,
  fiber: Fiber.Fiber<unknown, unknown>,
  unseenServer?: string
): void => {
  const since = engine.clock.currentTimeMillisUnsafe()
  const entry = { id: `${run.id}${call}#${details.attempt}`, runId: run.id, call, tool: tool.name, ...details, since }
  attachOrigin(entry, {
    run,
    call: run.calls.get(index)!,
    session: engine.job?.home.id,
    fiber,
    stoppedAt: unseenServer === undefined ? since - drainMillis : since,
    unseenAt: unseenServer
  })
  context.quarantine.add(entry)
  if (details.mayAct && unseenServer === undefined)
    engine.job?.lateWork.holdWhileRunning(run.opening.place, index, fiber)
  const writesOfWatcher = details.mayAct ? context.watch?.rootWatcher.memory.leftBehindWrites.add(entry) : undefined
  fiber.addObserver(() => writesOfWatcher?.delete(entry))
  fiber.addObserver(() => context.quarantine.remove(entry))
}

/** Records in an open run that all its work left behind has ended, if that is so. Then does the same for its ancestors. */
export const recordIfDrained = (live: LiveRun): void => {
  const { caller, run } = live
  if (!live.isOver && !run.isDrained && live.leftBehind.hasEnded) live.recordNote({ type: "drained" })
  if (caller !== undefined) recordIfDrained(caller.live)
}
