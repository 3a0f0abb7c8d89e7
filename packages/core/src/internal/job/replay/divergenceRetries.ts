/**
 * Decides whether a job that has diverged replays once more, and how. `Replays` lasts for one `Session.run`.
 *
 * - **Today's words first.** If the job has diverged after a phrase that 0.5 worded differently, it replays in the
 *   words of 0.5 (`data/wording/storedWords.ts`). If that diverges too, the first error counts.
 * - **Words before tools.** The job gives up a fan-out (`outdated.ts`) only if neither wording replays.
 */
import type { Diverged } from "../../../SessionError.ts"
import type { Words } from "../../data/wording/storedWords.ts"
import { Outdated } from "./outdated.ts"

export interface Divergence {
  readonly error: Diverged
  readonly place: string
  /** Whether the words of 0.5 could explain it. */
  readonly mayBeWords: boolean
}

type Wording =
  { readonly _tag: "today"; readonly differsFrom05: boolean } | { readonly _tag: "0.5"; readonly first: Divergence }

export class DivergenceRetries {
  readonly outdated: Outdated = new Outdated()
  private wording: Wording = { _tag: "today", differsFrom05: false }
  private readonly around: Words

  /** A nested job passes its results to the job `around` it, which may be the one that diverges. */
  constructor(around: Words) {
    this.around = around
  }

  readonly words: Words = (now, in05) => {
    if (this.wording._tag === "0.5") return in05
    if (now !== in05) this.wording = { _tag: "today", differsFrom05: true }
    return this.around(now, in05)
  }

  get mayNeedOldWords(): boolean {
    return this.wording._tag === "today" && this.wording.differsFrom05
  }

  get isInOldWords(): boolean {
    return this.wording._tag === "0.5"
  }

  /** Prepares the next replay, or returns the error with which the job ends. */
  retryOrFail(divergence: Divergence): Diverged | "again" {
    if (divergence.mayBeWords) {
      this.wording = { _tag: "0.5", first: divergence }
      return "again"
    }
    const first = this.wording._tag === "0.5" ? this.wording.first : divergence
    const givesUp = this.outdated.markAround(first.place) || this.outdated.markAround(divergence.place)
    if (!givesUp) return first.error
    this.wording = { _tag: "today", differsFrom05: false }
    return "again"
  }
}
