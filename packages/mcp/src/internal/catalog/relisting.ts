/**
 * Reads a server's list of tools again after the server has reported a change. The list stays stale until a reading
 * that began after the change has succeeded.
 */
import { pause } from "../transport/busy.ts"

/** Milliseconds between two readings of a list that keeps changing or failing. Each pause is twice as long as the last. */
const firstPause = 100
const longestPause = 5_000

export class Relisting {
  private readonly read: () => Promise<void>
  /** How many changes the server has reported, and how many of them the last list includes. */
  private reported = 0
  private included = 0
  private reading: Promise<void> | undefined
  private isFollowing = false

  constructor(read: () => Promise<void>) {
    this.read = read
  }

  get isStale(): boolean {
    return this.included < this.reported
  }

  /** Resolves when the list includes all changes that were reported before this call. Rejects if a reading fails. */
  async catchUp(): Promise<void> {
    for (const wanted = this.reported; this.included < wanted;) await (this.reading ??= this.readOnce())
  }

  /** Notes a change, and reads the list in the background until it is current, or the server has ended. */
  async changed(isUp: () => boolean, closing: AbortSignal): Promise<void> {
    this.reported++
    if (this.isFollowing) return
    this.isFollowing = true
    for (let millis = firstPause; this.isStale && isUp() && !closing.aborted; millis *= 2) {
      await this.catchUp().catch(() => {})
      if (this.included < this.reported) await pause(Math.min(millis, longestPause), closing)
    }
    this.isFollowing = false
  }

  private readOnce(): Promise<void> {
    const { reported } = this
    return this.read()
      .then(() => void (this.included = reported))
      .finally(() => (this.reading = undefined))
  }
}
