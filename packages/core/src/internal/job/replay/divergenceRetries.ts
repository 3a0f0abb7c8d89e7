/**
 * Decides whether a job that has diverged replays once more, and how. `DivergenceRetries` lasts for one `Session.run`.
 *
 * - **Today's words first.** If the job has diverged after a phrase that 0.5 worded differently, it replays in the
 *   words of 0.5 (`data/wording/storedWords.ts`). If that diverges too, the first error counts.
 * - **Words before tools.** The job gives up a fan-out (`outdated.ts`) only if neither wording replays.
 *
 * A replay *diverges* if the code no longer matches the log. *Words* are the texts in which a model reads results. A job
 * may pass them to a stored call, so a reworded text makes its replay diverge. A *place* is the key of a run in the log.
 */
import type { Diverged } from "../../../SessionError.ts"
import type { Words } from "../../data/wording/storedWords.ts"
import { OutdatedFanouts } from "./outdated.ts"

export interface Divergence {
  readonly error: Diverged
  readonly place: string
  /** Whether the words of 0.5 could explain it. */
  readonly mayBeDueToWording: boolean
}

type Wording =
  { readonly _tag: "today"; readonly differsFrom05: boolean } | { readonly _tag: "0.5"; readonly first: Divergence }

export class DivergenceRetries {
  readonly outdated: OutdatedFanouts = new OutdatedFanouts()
  private wording: Wording = { _tag: "today", differsFrom05: false }
  private readonly enclosingWords: Words

  /** A nested job passes its results to the job around it, which may be the one that diverges. So `enclosingWords` sees each phrase too. */
  constructor(enclosingWords: Words) {
    this.enclosingWords = enclosingWords
  }

  readonly words: Words = (currentText, textOf05) => {
    if (this.wording._tag === "0.5") return textOf05
    if (currentText !== textOf05) this.wording = { _tag: "today", differsFrom05: true }
    return this.enclosingWords(currentText, textOf05)
  }

  get mayNeedOldWords(): boolean {
    return this.wording._tag === "today" && this.wording.differsFrom05
  }

  get isInOldWords(): boolean {
    return this.wording._tag === "0.5"
  }

  /** Prepares the next replay, or returns the error with which the job ends. */
  retryOrFail(divergence: Divergence): Diverged | "again" {
    if (divergence.mayBeDueToWording) {
      this.wording = { _tag: "0.5", first: divergence }
      return "again"
    }
    const firstDivergence = this.wording._tag === "0.5" ? this.wording.first : divergence
    const givesUpFanout = this.outdated.markAround(firstDivergence.place) || this.outdated.markAround(divergence.place)
    if (!givesUpFanout) return firstDivergence.error
    this.wording = { _tag: "today", differsFrom05: false }
    return "again"
  }
}
