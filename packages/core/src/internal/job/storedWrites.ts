/**
 * Finds the write that an undo takes back, if the next run of its job could repeat that undo.
 *
 * That run finds an undo only in the contract of a tool. If a composite tool `trip` has called `book`, and is then stopped,
 * its handler does not run again. The call of `trip` then undoes the booking, with the `book` that it lists among its tools.
 */
import type * as Tool from "../../Tool.ts"
import type { LiveRun } from "../engine/state/liveRun.ts"
import { compensateOf } from "../engine/writes/contractUndo.ts"
import type { CallSpec } from "../plan/node.ts"
import type { KnownEffect } from "../run/effects.ts"
import type { CallFacts } from "../run/facts.ts"

/** The call that has made a write, and the place of its run. */
export interface StoredWrite {
  readonly place: string
  readonly spec: CallSpec
  readonly tool: Tool.Any
}

/** A cache, because a composite tool may have made thousands of writes. */
const innerWritesByCall = new WeakMap<CallFacts, ReadonlyMap<string, StoredWrite>>()

/** The writes that earlier processes have made inside a call, by their keys. Omits those whose tool is not at hand. */
const listInnerWrites = ({ engine, run: { opening } }: LiveRun, call: CallFacts): ReadonlyMap<string, StoredWrite> => {
  const { history } = engine.job!
  const writes = new Map<string, StoredWrite>()
  for (const run of history.rebuildChildRuns(opening, call.spec))
    for (const {
      history: { ownEffects },
      spec
    } of run.calls.values()) {
      const tool = history.toolOf(run, spec.tool.name)
      if (tool === undefined) continue
      for (const { key } of ownEffects) writes.set(key, { place: run.opening.place, spec, tool })
    }
  return writes
}

const findWrite = (live: LiveRun, call: CallFacts, { key, order }: KnownEffect): StoredWrite | undefined => {
  const { history, spec } = call
  const isOwnWrite = history.ownEffects.some((effect) => effect.order === order)
  if (isOwnWrite) return { place: live.run.opening.place, spec, tool: spec.tool }
  if (!innerWritesByCall.has(call)) innerWritesByCall.set(call, listInnerWrites(live, call))
  return innerWritesByCall.get(call)!.get(key)
}

export const findWriteToUndo = (live: LiveRun, call: CallFacts, effect: KnownEffect): StoredWrite | undefined => {
  const write = findWrite(live, call, effect)
  return write !== undefined && compensateOf(write.tool.contract) !== undefined ? write : undefined
}
