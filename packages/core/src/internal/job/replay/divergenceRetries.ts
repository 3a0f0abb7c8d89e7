/**
 * Decides whether a job that has diverged replays once more, and how. `DivergenceRetries` lasts for one `Session.run`.
 *
 * - **Today's words first.** If the job has diverged after a phrase that 0.11 or 0.5 worded differently, it replays in the
 *   words of that release (`data/wording/storedWords.ts`). If those diverge too, the first error counts.
 * - **Words before tools.** The job gives up a fan-out (`outdated.ts`) only if no wording replays.
 *
 * *Words* are the texts in which a model reads results. A job may pass them to a stored call, so a reworded text makes
 * its replay diverge.
 */
import type { Diverged } from "../../../SessionError.ts"
import type { Words } from "../../data/wording/storedWords.ts"
import { OutdatedFanouts } from "./outdated.ts"

export interface Divergence {
  readonly error: Diverged
  readonly place: string
  /** Whether the words of an earlier release could explain it. */
  readonly mayBeDueToWording: boolean
}

/** The releases with words of their own, in the order in which a job tries them. */
const oldReleases = ["0.11", "0.5"] as const
type OldRelease = (typeof oldReleases)[number]

type Wording = { readonly _tag: "today" } | { readonly _tag: OldRelease; readonly first: Divergence }

export class DivergenceRetries {
  readonly outdated: OutdatedFanouts = new OutdatedFanouts()
  private wording: Wording = { _tag: "today" }
  /** The releases that word a phrase of this job differently, and whose words it has not tried yet. */
  private readonly untriedReleases = new Set<OldRelease>()
  private readonly enclosingWords: Words

  /** A nested job passes its results to the job around it, which may be the one that diverges. So `enclosingWords` sees each phrase too. */
  constructor(enclosingWords: Words) {
    this.enclosingWords = enclosingWords
  }

  readonly words: Words = (currentText, textOf05, textOf011 = currentText) => {
    if (this.wording._tag === "0.5") return textOf05
    if (currentText !== textOf05) this.untriedReleases.add("0.5")
    if (this.wording._tag === "0.11") return textOf011
    if (currentText !== textOf011) this.untriedReleases.add("0.11")
    return this.enclosingWords(currentText, textOf05, textOf011)
  }

  get mayNeedOldWords(): boolean {
    return this.untriedReleases.size > 0
  }

  get isInOldWords(): boolean {
    return this.wording._tag !== "today"
  }

  /** Prepares the next replay, or returns the error with which the job ends. */
  retryOrFail(divergence: Divergence): Diverged | "again" {
    const firstDivergence = this.wording._tag === "today" ? divergence : this.wording.first
    const nextRelease = oldReleases.find((release) => this.untriedReleases.has(release))
    if (divergence.mayBeDueToWording && nextRelease !== undefined) {
      this.untriedReleases.delete(nextRelease)
      this.wording = { _tag: nextRelease, first: firstDivergence }
      return "again"
    }
    const givesUpFanout = this.outdated.markAround(firstDivergence.place) || this.outdated.markAround(divergence.place)
    if (!givesUpFanout) return firstDivergence.error
    this.wording = { _tag: "today" }
    this.untriedReleases.clear()
    return "again"
  }
}
