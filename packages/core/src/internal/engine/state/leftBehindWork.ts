/**
 * Lists the attempts and undos that a run has stopped waiting for, and that still run.
 *
 * If the loser of a race ignores its stop, the run leaves it behind after `drain`, and closes without it. The report
 * then says `drained: false`. So does the report of each run around it, which is why a child run passes its lists to
 * its caller.
 */
import type { CallSpec } from "../../plan/node.ts"
import type { Run } from "../../run/runState.ts"
import type { RunningUndo } from "../undo/state/runUndos.ts"
import type { Attempt } from "./attempt.ts"

/** Work that was left behind and still runs. Each member leaves its set when its fiber ends. */
export type StillRunning = ReadonlySet<Attempt | RunningUndo>

/** A write inside a child run that was left behind, and still runs. */
interface LeftBehindWrite {
  readonly spec: CallSpec
  /** The idempotency keys of an attempt and of its callers, which a retry uses again. Empty for an undo. */
  readonly keys: ReadonlyArray<string>
  /** The child run that contains it, at any depth. */
  readonly within: Run
}

/** Each `call` is the index of a call in its plan. */
export class LeftBehindWork {
  /** What this run itself has left behind. */
  readonly ofThisRun = new Set<Attempt | RunningUndo>()
  /**
   * By call: the sets of its closed child runs, at any depth. We share those sets, so that we see their members end.
   */
  private insideCalls: Map<number, ReadonlyArray<StillRunning>> | undefined
  /**
   * By call: the writes that its child runs have left behind. While such a write runs, the call's other child runs may
   * start no write, because the two could land in either order (`children/siblingWrites.ts`).
   */
  private writesInsideCalls: Map<number, Set<LeftBehindWrite>> | undefined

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

  /** Returns the function that removes the write again. */
  addWriteInside(call: number, write: LeftBehindWrite): () => void {
    this.writesInsideCalls ??= new Map()
    const writes = this.writesInsideCalls.get(call) ?? new Set()
    this.writesInsideCalls.set(call, writes.add(write))
    return () => writes.delete(write)
  }

  writesInside(call: number): Iterable<LeftBehindWrite> {
    return this.writesInsideCalls?.get(call) ?? []
  }

  /** What the child runs of this call have left behind, and is still running. */
  listInsideCall(call: number): ReadonlyArray<Attempt | RunningUndo> {
    return (this.insideCalls?.get(call) ?? []).flatMap((running) => [...running])
  }
}
