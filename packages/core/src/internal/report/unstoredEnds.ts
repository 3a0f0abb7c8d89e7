/**
 * When a run is suspended or handed over, its calls stay open, so the log does not record how their attempts ended.
 * `UnstoredEnds` infers the missing events for a journal that is rebuilt from the log. It tracks the attempts of one run
 * that were started since the last restart.
 *
 * - **No invented ends.** If a process ends without suspending its run, its attempts get no end. They are orphans, which
 *   recovery handles.
 */
import type { Event, Note } from "../run/event.ts"
import type { Run } from "../run/runState.ts"
import type { Recorder } from "./recorder.ts"

export class UnstoredEnds {
  /** The calls whose attempt has no end in the journal yet. */
  private readonly openAttempts = new Set<number>()
  private readonly run: Run
  private readonly recorder: Recorder

  constructor(run: Run, recorder: Recorder) {
    this.run = run
    this.recorder = recorder
  }

  has(node: number): boolean {
    return this.openAttempts.has(node)
  }

  add(nodes: ReadonlyArray<number>): void {
    for (const node of nodes) this.openAttempts.add(node)
  }

  /** Writes the end that an event implies. Call this before the event is applied. */
  writeImpliedEnd(event: Event | Note): void {
    if (!("node" in event) || !this.has(event.node)) return
    const { attempts } = this.run.calls.at(event.node)
    // `strayed` says that an attempt was left behind during a suspension, and `late` that such an attempt has ended.
    const wasLeftBehind = event.type === "strayed" || (event.type === "late" && event.attempt === attempts)
    if (wasLeftBehind && event.isUndo !== true) this.writeEnd(event.node, "leftBehind")
    else if (event.type === "ended" && event.attempt > attempts) this.writeEnd(event.node, "stopped")
  }

  /**
   * Called when the process has ended. An attempt gets an end only if its run was suspended, or its handler never
   * began.
   */
  endProcess({ isSuspended }: { readonly isSuspended: boolean }): void {
    for (const node of this.openAttempts)
      if (isSuspended || this.run.calls.at(node).history.recoveryState === "notBegun") this.writeEnd(node, "stopped")
    this.openAttempts.clear()
  }

  private writeEnd(node: number, ending: "leftBehind" | "stopped"): void {
    const { attempts: attempt, history, isRunning, spec } = this.run.calls.at(node)
    if (!this.openAttempts.delete(node) || !isRunning) return
    const attemptFields = { call: spec.id, attempt }
    const result = history.recoveryState === "notBegun" ? "notReached" : "stopped"
    this.recorder.writeNow(
      ending === "leftBehind"
        ? { type: "attempt.leftBehind", ...attemptFields }
        : { type: "attempt.ended", ...attemptFields, result }
    )
  }
}
