/**
 * When a run is suspended or handed over, its calls stay open, so the log does not record how their attempts ended.
 * `Unstored` infers the missing events for a journal that is rebuilt from the log. It tracks the attempts of one run
 * that were started since the last restart.
 *
 * - **No invented ends.** If a process ends without suspending its run, its attempts get no end. They are orphans.
 */
import type { Event, Note } from "../run/event.ts"
import type { Run } from "../run/runState.ts"
import type { Recorder } from "./recorder.ts"

export class Unstored {
  private readonly started = new Set<number>()
  private readonly run: Run
  private readonly recorder: Recorder

  constructor(run: Run, recorder: Recorder) {
    this.run = run
    this.recorder = recorder
  }

  has(node: number): boolean {
    return this.started.has(node)
  }

  add(nodes: ReadonlyArray<number>): void {
    for (const node of nodes) this.started.add(node)
  }

  /** Writes the end that an event implies. Call this before the event is applied. */
  before(event: Event | Note): void {
    if (!("node" in event) || !this.has(event.node)) return
    const { attempts } = this.run.calls.get(event.node)!
    const hasStrayed = event.type === "strayed" || (event.type === "late" && event.attempt === attempts)
    if (hasStrayed && event.isUndo !== true) this.end(event.node, "leftBehind")
    else if (event.type === "ended" && event.attempt > attempts) this.end(event.node, "stopped")
  }

  /** Called when the process has ended ("No invented ends"). */
  endProcess(isSuspended: boolean): void {
    for (const node of this.started)
      if (isSuspended || this.run.calls.get(node)!.history.orphan === "notBegun") this.end(node, "stopped")
    this.started.clear()
  }

  private end(node: number, how: "leftBehind" | "stopped"): void {
    const { attempts: attempt, history, isRunning, spec } = this.run.calls.get(node)!
    if (!this.started.delete(node) || !isRunning) return
    const of = { call: spec.id, attempt }
    const result = history.orphan === "notBegun" ? "notReached" : "stopped"
    this.recorder.writeNow(
      how === "leftBehind" ? { type: "attempt.leftBehind", ...of } : { type: "attempt.ended", ...of, result }
    )
  }
}
