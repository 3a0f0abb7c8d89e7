/**
 * Keeps virtual time from overtaking a tool that waits for a real timer or a file. Otherwise each such wait would be a timeout.
 * One `RealTimeTracker` serves all trials of a sweep, and learns how long their tools take.
 * The clock waits at most for the option `patience`. After that it moves on, and the work counts as overtaken.
 */
import type { Site } from "@toolscope/core/internal/shared/sweep"
import * as Context from "effect/Context"
import { realNow } from "../sweep/realClock.ts"

/** Something for which the virtual clock waits. */
interface Wait {
  readonly label: string
  /** Tells it from others with the same label, in every trial. */
  readonly name?: string
  /** How many things of the virtual world it waits for: sleeps, and other work. */
  virtualWaits: number
  /** Its pending timers and file operations, by their asynchronous ids. */
  realWaits?: Map<number, { readonly hasRef?: () => boolean }>
  /** The real time since which it has held the clock without a break. */
  holdsClockSince?: number | undefined
  /** How long it had held the clock before its last break. */
  earlierHoldsMillis?: number
  isOvertaken?: true
}

/** A handler, commit, undo or probe. */
export interface Work extends Wait {
  readonly kind: Site["kind"]
  readonly key: string
  readonly tool: string | undefined
  outcome?: "returned" | "failed"
}

/** An HTTP request, or the reading of its answer. */
export interface PendingRequest extends Wait {
  hasFinished: () => boolean
}

export const CurrentWork: Context.Reference<Work | undefined> = Context.Reference<Work | undefined>(
  "@toolscope/testing/CurrentWork",
  { defaultValue: () => undefined }
)

/**
 * Whether only virtual time can end this wait. An unreferenced real timer does not count: it is only a timeout,
 * as that of `AbortSignal.timeout` is.
 */
const waitsOnlyForClock = ({ virtualWaits, realWaits }: Wait): boolean =>
  virtualWaits > 0 && [...(realWaits?.values() ?? [])].every((wait) => wait.hasRef?.() === false)

/** How long it has held the clock in all. Its virtual waits do not count, because other work uses that real time. */
const heldMillisOf = ({ earlierHoldsMillis = 0, holdsClockSince }: Wait): number =>
  earlierHoldsMillis + (holdsClockSince === undefined ? 0 : realNow() - holdsClockSince)

export const defaultPatienceMillis = 3_000

export class RealTimeTracker {
  private readonly patienceMillis: number
  /** How long each kind of work took the last time. The first time may include the start of a worker. */
  private readonly lastDurationMillis = new Map<string, number>()
  /**
   * The label of each work that the clock has overtaken, by its name. Such work may be waiting to be stopped,
   * so from then on the clock waits only `marginMillis` for it.
   */
  readonly overtakenWork: Map<string, string> = new Map()

  constructor(patience: number) {
    this.patienceMillis = patience
  }

  /** Real milliseconds within which running work should have ended. `Date.now()` has changed by then, too. */
  get marginMillis(): number {
    return Math.min(2 * Math.max(0, ...this.lastDurationMillis.values()), this.patienceMillis) + 2
  }

  /** Whether the clock must still wait for this work. Calls `onOvertaken` when it gives up. */
  holdsClock(work: Wait, onOvertaken: () => void): boolean {
    if (work.isOvertaken) return false
    if (waitsOnlyForClock(work)) {
      work.earlierHoldsMillis = heldMillisOf(work)
      work.holdsClockSince = undefined
      return false
    }
    const name = work.name ?? work.label
    work.holdsClockSince ??= realNow()
    if (heldMillisOf(work) < (this.overtakenWork.has(name) ? this.marginMillis : this.patienceMillis)) return true
    this.overtakenWork.set(name, work.label)
    work.isOvertaken = true
    onOvertaken()
    return false
  }

  recordDuration(work: Wait): void {
    const heldMillis = heldMillisOf(work)
    if (heldMillis > 0 && !work.isOvertaken) this.lastDurationMillis.set(work.label, heldMillis)
  }
}
