/**
 * Lists the jobs of a `Program`.
 *
 * - **The log decides.** The index only names candidates. We read each of them, so a stale row never puts a job into a wrong list.
 * - **Nothing is written**, so a reader of a replica gets the same list.
 */
import type { LogError } from "@toolscope/core/Log"
import type { JobFilter, JobRow, JobRows } from "@toolscope/durable/internal/shared/jobRows"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { isString } from "effect/Predicate"
import { ProgramError } from "../../ProgramError.ts"
import { Runner } from "../../Runner.ts"
import type { Definition } from "../definition.ts"
import { toProgramError } from "../send.ts"
import { decodeFinalStatus, readStatusOfJob, type Status } from "../status.ts"
import { findRequest, readJob } from "../storedJob.ts"
import { findOwnerDigest, hasBegunWithOwner, maxConcurrentReads, prefetchJobs } from "./batch.ts"
import { type FinishedJob, readFinishedJobs } from "./finished.ts"
import { Rows } from "./rows.ts"

type Tag = Status<unknown, unknown, unknown>["_tag"]

const isTag: Readonly<Record<Tag, true>> = {
  Queued: true,
  Running: true,
  AwaitsAnswer: true,
  AwaitsService: true,
  AwaitsOperator: true,
  AwaitsChildren: true,
  AwaitsSignal: true,
  Succeeded: true,
  Failed: true
}

/**
 * @since 0.14.0
 */
export interface ListOptions {
  /** Only the jobs with this status, or with one of these. */
  readonly status?: Tag | ReadonlyArray<Tag> | undefined
  /** Only the jobs for which the option `owner` of the Program's layer names this user. */
  readonly owner?: string
  /** The most jobs on the page, from 1 to 1,000. Default 50. */
  readonly limit?: number | undefined
  /** The `next` of the previous page. Jobs that are added or deleted between two pages shift nothing. */
  readonly after?: number | undefined
}

/**
 * One page of `Program.list`.
 *
 * @since 0.14.0
 */
export interface Page<I, A, E> {
  readonly items: ReadonlyArray<{ readonly id: string } & Status<I, A, E>>
  /** Absent on the last page. */
  readonly next?: number
  /** The jobs that may belong on this page, but cannot be read, as after a change of the input's schema. */
  readonly unreadable: ReadonlyArray<ProgramError>
}

export const maxLimit = 1_000

const findMistake = (options: ListOptions, statuses: ReadonlyArray<string> = []): string | undefined => {
  const { after = 0, limit = 1, owner } = options
  const unknown = statuses.find((status) => !Object.hasOwn(isTag, status))
  if (unknown !== undefined) return `status must be among ${Object.keys(isTag).join(", ")}, got ${unknown}`
  // a user who is not logged in must not get the jobs of everybody
  if ("owner" in options && (!isString(owner) || owner === ""))
    return "owner must be the id of a user. Leave it out to list all jobs"
  if (!Number.isInteger(limit) || limit < 1 || limit > maxLimit)
    return `limit must be from 1 to ${maxLimit}, got ${limit}`
  return Number.isSafeInteger(after) && after >= 0 ? undefined : `after must be the next of a page, got ${after}`
}

/** Returns the error of a job whose input or result cannot be decoded. */
const keepIfStatusFits = <I, A, E>(
  id: string,
  readStatus: Effect.Effect<Status<I, A, E> | undefined, ProgramError | LogError, Runner>,
  statuses: JobFilter["statuses"]
) =>
  Effect.map(Effect.catchTag(readStatus, "ProgramError", Effect.succeed), (status) => {
    if (status === undefined || status instanceof ProgramError) return status
    return statuses === undefined || statuses.includes(status._tag) ? { id, ...status } : undefined
  })

const decodeIfMatching = <I, A, E>(
  definition: Definition<I, A, E>,
  { statuses }: JobFilter,
  { first, id, reply }: FinishedJob
) =>
  first.program === definition.name
    ? keepIfStatusFits(id, decodeFinalStatus(definition, id, first.request, reply), statuses)
    : Effect.undefined

/** Returns the job of a row if it passes the filter, and an error if it may, but cannot be read. */
const readIfMatching = Effect.fnUntraced(
  function* <I, A, E>(definition: Definition<I, A, E>, jobRows: JobRows, { owner, statuses }: JobFilter, row: JobRow) {
    const runner = yield* Runner
    const id = row.session
    const job = yield* readJob(runner.log, id)
    if (findRequest(job)?.program !== definition.name) return undefined
    if (owner !== undefined) {
      const isOwned =
        hasBegunWithOwner(job, owner) ??
        jobRows.digestsOf(owner).includes((yield* findOwnerDigest(runner, jobRows, job)) ?? row.owner ?? "")
      if (!isOwned) return undefined
    }
    return yield* keepIfStatusFits(id, readStatusOfJob(definition, job), statuses)
  },
  (effect, { name }, { digestsOf }, { owner }, row) =>
    Effect.catchIf(
      effect,
      ({ reason }) => reason._tag === "Unreadable" || reason._tag === "NewerSchema",
      (error) => {
        // only its row says whose job this is
        const isOwned = owner === undefined || digestsOf(owner).includes(row.owner ?? "")
        return Effect.succeed(
          isOwned && (row.program ?? name) === name ? toProgramError(row.session, error) : undefined
        )
      }
    )
)

export const listJobs = Effect.fnUntraced(function* <I, A, E>(
  definition: Definition<I, A, E>,
  options: ListOptions
): Effect.fn.Return<Page<I, A, E>, LogError, Runner> {
  const { after = Number.MAX_SAFE_INTEGER, limit = 50, owner, status } = options
  const statuses = status === undefined ? undefined : [...new Set([status].flat())]
  const mistake = findMistake(options, statuses)
  if (mistake !== undefined) return yield* Effect.die(new RangeError(`list: ${mistake}`))
  const runner = yield* Runner
  const jobRows = Context.get(runner.cluster, Rows)
  if (jobRows === undefined)
    return yield* Effect.die(new Error("list needs Runner.sqlite or Runner.postgres: a sweep has no index of jobs"))

  const filter = { program: definition.name, statuses, owner }
  const items: Array<Page<I, A, E>["items"][number]> = []
  const unreadable: Array<ProgramError> = []
  let below = after
  // One more row shows whether a next page exists. If many candidates do not fit, read more at once.
  for (let size = limit + 1; ; size = Math.max(size, Math.min(2 * size, maxLimit))) {
    const rows = yield* jobRows.candidates(filter, below, size)
    // only the first tick of a job proves who owns it
    const finished = yield* readFinishedJobs(runner.log, owner === undefined ? rows : [])
    const log = yield* prefetchJobs(
      runner.log,
      rows.filter(({ session }) => !finished.has(session))
    )
    const readRow = (row: JobRow) => {
      const job = finished.get(row.session)
      return job === undefined
        ? readIfMatching(definition, jobRows, filter, row)
        : decodeIfMatching(definition, filter, job)
    }
    const matchingJobs = yield* Effect.forEach(rows, readRow, {
      concurrency: maxConcurrentReads
    }).pipe(Effect.provideService(Runner, { ...runner, log }))
    for (const [i, one] of matchingJobs.entries()) {
      if (one !== undefined && items.length + unreadable.length === limit) return { items, unreadable, next: below }
      if (one instanceof ProgramError) unreadable.push(one)
      else if (one !== undefined) items.push(one)
      below = rows[i]!.position
    }
    if (rows.length < size) return { items, unreadable }
  }
})
