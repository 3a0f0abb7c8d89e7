/**
 * A resumable job is a session that `Session.resumable` has begun. Its first tick says so, and fixes its owner.
 *
 * - **Read before open.** Opening a session takes it from the process that runs it, so a stranger is refused by a read.
 * - **The log decides.** A session that `Session.run` has begun stays a job of `Session.run`, even if `Session.resumable`
 *   continues it. It has an owner if it was given one.
 *
 * `isPlain` marks a job of `Session.run`.
 */
import * as Effect from "effect/Effect"
import type { Log, LogError } from "../../Log.ts"
import { Diverged } from "../../SessionError.ts"
import { sha256 } from "../data/digest.ts"
import type { JobRecord, Tick } from "../log/encode.ts"
import { checkFormat } from "../log/format.ts"
import { findGivenUpEntry } from "../log/inbox/givenUp.ts"
import { hasBookmark, readAtBookmark, LogSnapshot } from "./replay/bookmarks.ts"
import { storeOf } from "../log/store.ts"

export const isNonEmptyString = (value: unknown): boolean => typeof value === "string" && value !== ""

export const withOwner = (id: string, owner: string, job: JobRecord = { isPlain: true }): JobRecord => ({
  ...job,
  owner: sha256(JSON.stringify([id, owner]))
})

/** A first tick that names no owner and lacks `isUnowned` may have lost its owner. We cannot tell that user from a stranger, and must not lock them out. */
const mayHaveLostOwner = ({ isUnowned, job, user }: Tick): boolean => (job ?? isUnowned ?? user) === undefined

export const checkOwner = (
  id: string,
  job: JobRecord | undefined,
  { ticks: [first] }: LogSnapshot
): Effect.Effect<void, Diverged> => {
  if (job === undefined || first === undefined || first.job?.owner === job.owner) return Effect.void
  if (job.isPlain === true && mayHaveLostOwner(first)) return Effect.void
  const ownerPhrase = first.job?.owner === undefined ? "without an owner" : "with another owner"
  return Effect.fail(
    new Diverged({
      run: id,
      why: `it began ${ownerPhrase}, so give Session.${job.isPlain === true ? "run" : "resumable"} another id`
    })
  )
}

/** Other code would not continue such a job, so the usual advice would mislead. */
export class GivenUp extends Diverged {
  override get message(): string {
    return `${this.run} cannot continue: ${this.why}`
  }
}

export const refuseIfGivenUp = (id: string, { ticks }: LogSnapshot): Effect.Effect<void, Diverged> => {
  const entry = findGivenUpEntry(ticks)
  if (entry === undefined) return Effect.void
  return Effect.fail(
    new GivenUp({ run: id, why: `it was ended by closing entry ${entry.id} of the inbox, so use a new id` })
  )
}

/** See "Read before open". Returns the snapshot if the job's mailbox is known to be empty. */
export const refuseOtherOwner = (
  log: Log,
  id: string,
  job: JobRecord
): Effect.Effect<LogSnapshot | undefined, Diverged | LogError> =>
  Effect.suspend(() => {
    const readWithMailFlag = hasBookmark(log, id) ? undefined : storeOf(log).glance
    if (readWithMailFlag === undefined)
      return Effect.flatMap(readAtBookmark(log, id), (snapshot) => Effect.as(checkOwner(id, job, snapshot), undefined))
    return Effect.flatMap(readWithMailFlag(id), ({ hasMail, ticks }) => {
      const snapshot = new LogSnapshot(log, id, ticks)
      const checked = Effect.andThen(checkFormat(id, ticks), checkOwner(id, job, snapshot))
      return Effect.as(checked, hasMail ? undefined : snapshot)
    })
  })
