/**
 * Notices that parts without names have changed their order. A replay skips the stored part at each position, so it
 * would skip an unfinished item, and then repeat a finished one.
 *
 * We cannot see into a part that is skipped. But the repetition shows: a new part begins with the same write as a
 * skipped one. An honest job may do that too, and then needs names, because nothing else tells the two cases apart.
 */
import { withSortedKeys } from "../../data/json/json.ts"
import type { History } from "../../engine/job/state/jobHost.ts"
import type { LiveRun } from "../../engine/state/liveRun.ts"
import { encodeCompiledPlan } from "../../plan/encode.ts"

const sameWriteAdvice =
  "a new part begins with the same write as a part that this replay has skipped, so their order may have changed: pass each session.once a name, such as its item's id, and read their list in a Session.step"

export class SwappedParts {
  private readonly history: History
  private readonly failAsDiverged: (place: string, why: string) => void
  /** The places of the runs of each skipped part without a name, until a new write needs `firstWrites`. */
  private readonly unreadParts: Array<ReadonlyArray<string>> = []
  /** The plan of the first write of each skipped part. */
  private readonly firstWrites = new Set<string>()
  /** The prefixes of the sessions whose running part has no name, and has not written yet. */
  private readonly watchedPrefixes = new Set<string>()

  constructor(history: History, failAsDiverged: (place: string, why: string) => void) {
    this.history = history
    this.failAsDiverged = failAsDiverged
  }

  onPartSkipped(places: ReadonlyArray<string>): void {
    this.unreadParts.push(places)
  }

  /** Checks the next write of the session with this prefix. Returns the function that ends the watch. */
  watch(sessionPrefix: string): () => void {
    if (this.unreadParts.length + this.firstWrites.size > 0) this.watchedPrefixes.add(sessionPrefix)
    return () => this.watchedPrefixes.delete(sessionPrefix)
  }

  /** Call this for each run of the job itself, before it stores anything. */
  onRunOpened({ run: { compiled, opening } }: LiveRun): void {
    if (this.watchedPrefixes.size === 0) return
    const prefix = [...this.watchedPrefixes].find((prefix) => opening.place.startsWith(prefix))
    if (prefix === undefined || compiled.oneCallOfEachKind.every(({ contract }) => contract.effect === "none")) return
    this.watchedPrefixes.delete(prefix)
    // an inline Effect has no parameters, so all of them look alike
    const hasInlineEffect = compiled.oneCallOfEachKind.some(({ node }) => node.inline)
    if (hasInlineEffect || this.history.recordsOf(opening.place) !== undefined) return
    for (const places of this.unreadParts.splice(0)) this.addFirstWrite(places)
    if (this.firstWrites.has(textOfPlan(encodeCompiledPlan(compiled).json)))
      this.failAsDiverged(opening.place, sameWriteAdvice)
  }

  private addFirstWrite(places: ReadonlyArray<string>): void {
    const firstWrite = places
      .map((place) => this.history.openingOf(place))
      .find((opened) => Object.values(opened?.contracts ?? {}).some(({ effect }) => effect !== "none"))
    if (firstWrite !== undefined) this.firstWrites.add(textOfPlan(firstWrite.plan))
  }
}

const textOfPlan = (plan: unknown): string => JSON.stringify(withSortedKeys(plan))
