/** Reads the jobs of many rows of the index with two statements, so that their statuses need few more. */
import { inboxMailboxOf } from "@toolscope/core/internal/shared/inbox"
import { programMailboxOf, withOwner } from "@toolscope/core/internal/shared/runners"
import { extendStore, storeOf } from "@toolscope/core/internal/shared/store"
import type { LogError } from "@toolscope/core/Log"
import type { SqlLog } from "@toolscope/durable"
import type { JobRow, JobRows } from "@toolscope/durable/internal/shared/jobRows"
import { upkeepOf } from "@toolscope/durable/internal/shared/upkeep"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { Runner } from "../../Runner.ts"
import type { Definition } from "../definition.ts"
import { messagesOf } from "../messages.ts"
import { entityOf } from "../protocol.ts"
import { Served } from "../served.ts"
import { findRequest, type StoredJob } from "../storedJob.ts"

export const maxConcurrentReads = 8

/** Returns a log that answers the reads of these jobs from memory. It reads a large job when somebody asks, and each job if one is damaged. */
export const prefetchJobs = Effect.fnUntraced(function* (
  log: SqlLog.SqlLog,
  rows: ReadonlyArray<JobRow>
): Effect.fn.Return<SqlLog.SqlLog, LogError> {
  if (rows.length === 0) return log
  const rowsById = new Map(rows.map((row) => [row.session, row]))
  const names = rows.flatMap(({ session }) => [session, programMailboxOf(session), inboxMailboxOf(session)])
  const store = storeOf(log)
  const found = yield* Effect.catchIf(
    Effect.all([upkeepOf(log).readSmall([...rowsById.keys()]), store.readMailboxes(names)], { concurrency: 2 }),
    ({ reason }) => reason._tag === "Unreadable",
    () => Effect.undefined
  )
  if (found === undefined) return log
  const [ticks, mailboxes] = found
  const mailByName = new Map(mailboxes.map((mail, i) => [names[i], mail]))
  const prefetched: SqlLog.SqlLog = {
    ...log,
    read: (id) => {
      const prefetchedTicks = ticks.get(id) ?? (rowsById.get(id)?.tickCount === 0 ? [] : undefined)
      return prefetchedTicks === undefined ? log.read(id) : Effect.succeed(prefetchedTicks)
    },
    mail: (name) => (mailByName.has(name) ? Effect.succeed(mailByName.get(name)!) : log.mail(name)),
    unlessDeleted: (id, incarnation, effect) =>
      rowsById.get(id)?.incarnation === incarnation ? Effect.asSome(effect) : log.unlessDeleted(id, incarnation, effect)
  }
  // a wrapper of `mail` would find the ticket of a queued job by reading its whole line
  return extendStore(prefetched, { readEntries: store.readEntries })
})

/** Reads the jobs of a `Program` whose schemas we lack. */
export const makeUntypedDefinition = (name: string): Definition<Schema.Json, Schema.Json, Schema.Json> => ({
  name,
  entity: entityOf(name),
  messages: messagesOf(Schema.Json, Schema.Json, Schema.Json),
  servesPlans: false
})

/** A job keeps the owner with which it began. Returns `undefined` if it has not begun. */
export const hasBegunWithOwner = ({ id, ticks: [first] }: StoredJob, owner: string): boolean | undefined =>
  first && first.job?.owner === withOwner(id, owner).owner

/** Returns a job's owner as the index stores it: `""` for none, and `null` if this process lacks the job's code. */
export const findOwnerDigest = Effect.fnUntraced(function* (
  { cluster }: Runner["Service"],
  { digestsOf }: JobRows,
  job: StoredJob
): Effect.fn.Return<string | null> {
  const request = findRequest(job)
  const served = request && Context.getOrUndefined(cluster, Served)?.programs.get(request.program)
  if (request === undefined || served === undefined) return null
  if (served.findOwner === undefined) return ""
  // an input that breaks the schema or `owner` is a defect of its job, which reaches a person
  const owner = yield* Effect.catchCause(served.findOwner(job.id, request.request), () => Effect.undefined)
  return owner === undefined || hasBegunWithOwner(job, owner) === false ? "" : (digestsOf(owner)[0] ?? "")
})
