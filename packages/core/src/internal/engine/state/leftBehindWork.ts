import type { RunningUndo } from "../undo/state/runUndos.ts"
import type { Attempt } from "./attempt.ts"

/** Work that was left behind and still runs. Each member leaves its set when its fiber ends. */
export type StillRunning = ReadonlySet<Attempt | RunningUndo>

/**
 * The attempts and undos that a run has stopped waiting for, and that still run. They do not keep the run from closing,
 * but its report says `drained: false`.
 */
export class LeftBehindWork {
  /** What this run itself has left behind. */
  readonly ofThisRun = new Set<Attempt | RunningUndo>()
  /** By call: the sets of its closed child runs, at any depth. We share those sets, so that we see their members end. */
  private insideCalls: Map<number, ReadonlyArray<StillRunning>> | undefined

  /** Whether everything that this run and its child runs left behind has ended. */
  get hasEnded(): boolean {
    return this.ofThisRun.size === 0 && (this.insideCalls === undefined || this.listUnfinished().length === 0)
  }

  /** The sets of this run and of its child runs that still have a member. */
  listUnfinished(): ReadonlyArray<StillRunning> {
    return [this.ofThisRun, ...[...(this.insideCalls?.values() ?? [])].flat()].filter(({ size }) => size > 0)
  }

  /** Takes over what a child run of this call has left behind. */
  addInside(call: number, sets: ReadonlyArray<StillRunning>): void {
    const insideCalls = (this.insideCalls ??= new Map<number, ReadonlyArray<StillRunning>>())
    insideCalls.set(call, [...(insideCalls.get(call) ?? []), ...sets])
  }

  /** What the child runs of this call have left behind, and is still running. */
  listInsideCall(call: number): ReadonlyArray<Attempt | RunningUndo> {
    return (this.insideCalls?.get(call) ?? []).flatMap((running) => [...running])
  }
}
