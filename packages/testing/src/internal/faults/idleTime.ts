/**
 * Lets hours of virtual time pass quickly. A worker and a runner poll every second, so the world's clock never jumps far
 * by itself. While the log stays unchanged and no tool moves, those polls find nothing, and we skip them.
 *
 * A skip never passes the due time of an inbox row, or the end of a sleep that is longer than any poll.
 */
import { neverMillis } from "@toolscope/core/internal/shared/inbox"
import type { LogError } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import type { Process } from "./process.ts"

const longestPollMillis = 60_000

/** Within this time, a worker has made a round, and has seen all that is due. */
const roundMillis = 1_500

export class IdleTime {
  private readonly process: Process
  private activityCount = -1
  private activeAt = 0

  constructor(process: Process) {
    this.process = process
  }

  /** Grows whenever something is stored, or a tool moves. */
  countActivity(): number {
    return this.process.trial.storage.changeCount + this.process.workStepCount
  }

  /** For how long nothing has been stored, and no tool has moved. */
  get millis(): number {
    const { world } = this.process
    const activityCount = this.countActivity()
    if (activityCount !== this.activityCount) this.activeAt = world.now
    this.activityCount = activityCount
    return world.now - this.activeAt
  }

  /** Waits until nothing has happened for a whole round of the inbox's worker, and no tool is in a short sleep. */
  readonly awaitQuietRound: Effect.Effect<void> = Effect.asVoid(
    Effect.repeat(Effect.sleep(roundMillis), {
      until: () => this.millis > (this.process.runningWork.size > 0 ? longestPollMillis : 0)
    })
  )

  /** The next time at which a row of the inbox, or of one session, is due, or `Infinity`. Call this after a quiet round: no worker wants the overdue rows. */
  findNextDueTime(session?: string): Effect.Effect<number, LogError> {
    const { trial, world } = this.process
    return Effect.map(trial.storage.inboxAndWakeRows, (rows) =>
      Math.min(
        ...rows
          .flatMap(({ due, entry }) => (session === undefined || entry.session === session ? due : []))
          .filter((due) => due > world.now - roundMillis && due < neverMillis)
      )
    )
  }

  /** Moves the clock towards `time`. Call this only while no job runs, whose short sleeps would end late. */
  skipTo(time: number): void {
    this.process.world.skipShortSleeps(time, longestPollMillis)
  }

  /** The same while a job runs. Its short sleeps get their time first. Each skip at most doubles the idle time. */
  skipWhileJobRuns(time: number): void {
    const { millis } = this
    if (millis > longestPollMillis) this.skipTo(Math.min(time, this.process.world.now + millis))
  }
}
