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
import type { Run } from "../run/runState.ts"

/** The call that has made a write, and the place of its run. */
export interface StoredWrite {
  readonly place: string
  readonly spec: CallSpec
  readonly tool: Tool.Any
}

export class StoredWrites {
  /** The writes inside handlers, by their keys. We fill it only when an undo asks, because most jobs undo nothing. */
  private readonly innerWrites = new Map<string, StoredWrite>()
  /** The child runs of this process that may have writes which `innerWrites` lacks. */
  private unreadRuns: Array<Run> = []
  /** The calls whose child runs of earlier processes we have read. */
  private readonly readCalls = new Set<CallFacts>()

  /** `reach` says whether a later run of the job has the tools and services of this one. */
  onChildRunOpened({ run }: LiveRun): void {
    if (run.opening.reach === "same") this.unreadRuns.push(run)
  }

  findWriteToUndo(live: LiveRun, call: CallFacts, { key, order }: KnownEffect): StoredWrite | undefined {
    const { history, spec } = call
    const isOwnWrite = history.ownEffects.some((effect) => effect.order === order)
    const write = isOwnWrite
      ? { place: live.run.opening.place, spec, tool: spec.tool }
      : this.findInnerWrite(live, call, key)
    return write !== undefined && compensateOf(write.tool.contract) !== undefined ? write : undefined
  }

  private findInnerWrite({ engine, run: { opening } }: LiveRun, call: CallFacts, key: string): StoredWrite | undefined {
    const { history } = engine.job!
    const earlierRuns = this.readCalls.has(call) ? [] : history.rebuildChildRuns(opening, call.spec)
    this.readCalls.add(call)
    for (const run of earlierRuns) this.addWrites(run, ({ tool }) => history.toolOf(run, tool.name))
    for (const run of this.unreadRuns) this.addWrites(run, ({ tool }) => tool)
    this.unreadRuns = this.unreadRuns.filter(({ isClosed }) => !isClosed)
    return this.innerWrites.get(key)
  }

  private addWrites(run: Run, findTool: (spec: CallSpec) => Tool.Any | undefined): void {
    for (const { history, spec } of run.calls.values()) {
      const tool = findTool(spec)
      if (tool === undefined) continue
      for (const { key } of history.ownEffects) this.innerWrites.set(key, { place: run.opening.place, spec, tool })
    }
  }
}
