/**
 * Every fiber and promise of a run has an **owner**: an actor, a piece of a tool's code, or else the background, which the setup has started.
 * Points are numbered for each owner, so that their names survive when real input arrives in another order.
 */
import * as Context from "effect/Context"

export class Owner {
  /** Its part of the name of a change. */
  readonly id: string
  /** Its name in a report. */
  readonly label: string
  readonly parent: Owner | undefined
  /** The last line of the user's code that it has passed. */
  line: string | undefined
  /** The line at which the user made the last Effect that this owner ran. Stands in for a missing `line`. */
  origin: string | undefined
  /** How many of its waits the sweep will end itself: sleeps, delays and inner calls. */
  knownWaits = 0
  /** The real time since which it has done nothing, once somebody has asked. */
  silentSince: number | undefined
  private readonly counts = new Map<string, number>()

  constructor(id: string, words: string = id, parent?: Owner) {
    this.id = id
    this.label = words
    this.parent = parent
  }

  countOccurrence(kind: string): number {
    const count = (this.counts.get(kind) ?? 0) + 1
    this.counts.set(kind, count)
    return count
  }

  /** Such as `sleep #2 of first`. */
  nameNext(kind: string): string {
    return `${kind} #${this.countOccurrence(kind)} of ${this.id}`
  }

  /** Returns the function that ends the wait. A second call of that does nothing. */
  beginWait(): () => void {
    let isOpen = true
    this.knownWaits++
    return () => {
      if (isOpen) this.knownWaits--
      isOpen = false
      this.silentSince = undefined
    }
  }
}

/** An owner, and the line at which it was at some moment. */
export interface OwnerLocation {
  readonly owner: Owner
  readonly line: string | undefined
}

export const findRootOwner = (owner: Owner): Owner => (owner.parent === undefined ? owner : findRootOwner(owner.parent))

export const locateOwner = (owner: Owner): OwnerLocation => ({ owner, line: owner.line ?? owner.origin })

export const CurrentOwner: Context.Reference<Owner | undefined> = Context.Reference<Owner | undefined>(
  "@toolscope/testing/CurrentOwner",
  { defaultValue: () => undefined }
)
