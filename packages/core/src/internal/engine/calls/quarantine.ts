/** Tracks work that a run has left behind, until it ends. */
import type * as Fiber from "effect/Fiber"
import type { LeftBehind } from "../../../Quarantine.ts"
import type { CallSpec } from "../../plan/node.ts"
import { describeMember } from "../agents/state/turn.ts"
import type { LiveRun } from "../state/liveRun.ts"

/** Lists an attempt or an undo in the quarantine until `fiber` ends. `unseenAt`: the server that will not tell its end. */
export const keepInQuarantine = (
  { context, drain, engine, run }: LiveRun,
  { id: call, index, tool }: CallSpec,
  what: Pick<LeftBehind, "attempt" | "mayAct" | "undo" | "endUnseen">,
  fiber: Fiber.Fiber<unknown, unknown>,
  unseenAt?: string
): void => {
  const since = engine.clock.currentTimeMillisUnsafe()
  const member = { id: `${run.id}${call}#${what.attempt}`, runId: run.id, call, tool: tool.name, ...what, since }
  describeMember(member, {
    run,
    call: run.calls.get(index)!,
    session: engine.job?.home.id,
    fiber,
    stoppedAt: unseenAt === undefined ? since - drain : since,
    unseenAt
  })
  context.quarantine.add(member)
  if (what.mayAct && unseenAt === undefined) engine.job?.lateWork.hold(run.opening.place, index, fiber)
  const abandoned = what.mayAct ? context.watch?.root.memory.abandoned.add(member) : undefined
  fiber.addObserver(() => abandoned?.delete(member))
  fiber.addObserver(() => context.quarantine.remove(member))
}

/** Records in an open run that all its work left behind has ended, if that is so. Then does the same for its ancestors. */
export const recordIfDrained = (live: LiveRun): void => {
  const { caller, run } = live
  if (!live.isOver && !run.isDrained && live.leftBehind.hasEnded) live.note({ type: "drained" })
  if (caller !== undefined) recordIfDrained(caller.live)
}
