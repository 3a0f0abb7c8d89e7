/**
 * Finds the finished jobs among the rows of the index, without reading their ticks.
 *
 * A result is stored with the number of ticks that its job had then. If the job still has that many, it has done nothing
 * since, so its input and that result are its whole status.
 */
import { programMailboxOf } from "@toolscope/core/internal/shared/runners"
import { storeOf } from "@toolscope/core/internal/shared/store"
import type { Log, LogError } from "@toolscope/core/Log"
import type { JobRow } from "@toolscope/durable/internal/shared/jobRows"
import * as Effect from "effect/Effect"
import { findRequest, findResultAt, type StoredRequest } from "../storedJob.ts"

export interface FinishedJob {
  readonly id: string
  readonly first: StoredRequest
  /** Its result, as text. */
  readonly reply: string
}

/** Returns the jobs by their ids. Leaves out each one that needs a closer look, and all of them if one is damaged. */
export const readFinishedJobs = Effect.fnUntraced(function* (
  log: Log,
  rows: ReadonlyArray<JobRow>
): Effect.fn.Return<ReadonlyMap<string, FinishedJob>, LogError> {
  const rowsWithTicks = rows.filter(({ tickCount }) => tickCount > 0)
  const finished = new Map<string, FinishedJob>()
  if (rowsWithTicks.length === 0) return finished
  const mailboxes = yield* Effect.catchIf(
    storeOf(log).readMailboxes(rowsWithTicks.map(({ session }) => programMailboxOf(session))),
    ({ reason }) => reason._tag === "Unreadable",
    () => Effect.succeed([])
  )
  for (const [i, { incarnation, session: id, tickCount }] of rowsWithTicks.entries()) {
    const records = mailboxes[i] ?? []
    const first = findRequest({ records })
    const reply = findResultAt(records, tickCount)
    // the records of another incarnation belong to a deleted job with this id
    if (first !== undefined && first.incarnation === incarnation && reply !== undefined)
      finished.set(id, { id, first, reply })
  }
  return finished
})
