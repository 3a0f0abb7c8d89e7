/**
 * Tells the guard of a conversation what the calls of a run have done.
 */
import * as Effect from "effect/Effect"
import { isWrite, writeOf } from "../repeats/writes.ts"
import type { CallFacts } from "../run/facts.ts"
import type { LiveRun } from "./liveRun.ts"
import { closeEntries } from "./repeats.ts"

/** A run that a person has allowed uses up that permission as it opens, so that no parallel call takes it too. */
export const watchOpened = ({ context: { watch }, run }: LiveRun): void => {
  for (const { doubts, isAllowed } of Object.values(run.opening.repeats ?? {}))
    if (isAllowed === true) watch?.root.memory.useUp(doubts)
}

export const watchCalls = (live: LiveRun): void => {
  const { onSettled } = live.context
  live.context.onSettled = (run, call) => {
    settled(live, call)
    onSettled?.(run, call)
  }
}

const settled = ({ context, engine, run }: LiveRun, call: CallFacts): void => {
  const { guard, watch } = context
  const { memory, settings } = watch!.root
  if (call.spec.contract === settings.ignores) return
  const hasMatter = isWrite(call.spec) && (call.attempts > 0 || run.opening.repeats?.[call.spec.index] !== undefined)
  const write = hasMatter ? writeOf(engine.storage?.home.id, run, call) : undefined
  if (write !== undefined) memory.note(write)
  guard?.count(run.id, call, memory, write)
  if (write?.end !== "succeeded" || write.repeat?.keys === undefined) return
  const answered = write.repeat.doubts.filter(({ key }) => write.changes.some((change) => change.key === key))
  const closed = closeEntries(engine, answered, { as: "happened", through: "repeat" })
  // after this tick, which stores the success
  engine.later(() => void Effect.runForkWith(context.services)(closed))
}
