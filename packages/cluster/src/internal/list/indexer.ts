/**
 * Fills in the stale rows of the index of jobs, once a second. Each runner does that for its own sessions.
 *
 * A list reads every stale row itself, so this work only keeps lists fast, and may lag or fail.
 */
import type { JobRow } from "@toolscope/durable/internal/shared/jobRows"
import * as Clock from "effect/Clock"
import { EntityId } from "effect/cluster/EntityId"
import { Sharding } from "effect/cluster/Sharding"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { Runner } from "../../Runner.ts"
import { Served } from "../served.ts"
import { decodeFinalStatus, readStatusOfJob } from "../status.ts"
import { findRequest, readJob } from "../storedJob.ts"
import { findOwnerDigest, makeUntypedDefinition, maxConcurrentReads, prefetchJobs } from "./batch.ts"
import { type FinishedJob, readFinishedJobs } from "./finished.ts"
import { Rows } from "./rows.ts"

const batchSize = 200

/** Runs for as long as the layer of `ownProgram`. Of all such layers on a runner, the first does the work. */
export const keepIndexCurrent = (runner: Runner["Service"], ownProgram: string): Effect.Effect<void> => {
  const jobRows = Context.get(runner.cluster, Rows)
  if (jobRows?.hasIndex !== true) return Effect.void
  const sharding = Context.get(runner.cluster, Sharding)
  const definitions = new Map<string, ReturnType<typeof makeUntypedDefinition>>()
  /** The count of changes of each job that we could not read. We try again after the next change. */
  const unreadable = new Map<number, number>()

  const isOurs = ({ changed, position, session }: JobRow): boolean =>
    unreadable.get(position) !== changed && sharding.hasShardId(sharding.getShardId(EntityId.make(session), "default"))

  const { programs: servedPrograms } = Context.get(runner.cluster, Served)
  const definitionOf = (program: string) => {
    if (!definitions.has(program)) definitions.set(program, makeUntypedDefinition(program))
    return definitions.get(program)!
  }

  /** Otherwise only the first tick of the job says whether it has an owner. */
  const hasNoOwner = ({ first: { program } }: FinishedJob): boolean =>
    servedPrograms.has(program) && servedPrograms.get(program)?.findOwner === undefined

  const deriveFinished = (row: JobRow, { first: { program, request }, id, reply }: FinishedJob) =>
    Effect.map(decodeFinalStatus(definitionOf(program), id, request, reply), ({ _tag }) => [
      { ...row, program, status: _tag, owner: "" }
    ])

  const derive = Effect.fnUntraced(function* (row: JobRow, finished: FinishedJob | undefined) {
    if (finished !== undefined) return yield* deriveFinished(row, finished)
    const job = yield* readJob((yield* Runner).log, row.session)
    const program = findRequest(job)?.program
    if (program === undefined) return []
    const status = yield* readStatusOfJob(definitionOf(program), job)
    if (status === undefined) return []
    return [{ ...row, program, status: status._tag, owner: yield* findOwnerDigest(runner, jobRows, job) }]
  })

  const deriveOrSkip = (row: JobRow, finished: FinishedJob | undefined) =>
    Effect.catchCause(derive(row, finished), (cause) => {
      const isAway = cause.reasons.some((one) => one._tag === "Fail" && one.error.reason._tag === "Unavailable")
      if (!isAway) unreadable.set(row.position, row.changed)
      return Effect.succeed([])
    })

  const index = Effect.fnUntraced(function* (rows: ReadonlyArray<JobRow>) {
    const allFinished = yield* readFinishedJobs(runner.log, rows)
    const finished = new Map([...allFinished].filter(([, job]) => hasNoOwner(job)))
    const log = yield* prefetchJobs(
      runner.log,
      rows.filter(({ session }) => !finished.has(session))
    )
    const derived = Effect.forEach(rows, (row) => deriveOrSkip(row, finished.get(row.session)), {
      concurrency: maxConcurrentReads
    })
    yield* jobRows.store((yield* Effect.provideService(derived, Runner, { ...runner, log })).flat())
  })

  const round = Effect.gen(function* () {
    const programs = [...servedPrograms.keys()]
    if (programs[0] !== ownProgram) return
    for (let below = Number.MAX_SAFE_INTEGER; ;) {
      const rows = yield* jobRows.outdated(programs, below, batchSize)
      const rowsOfThisRunner = rows.filter(isOurs)
      const startedAt = performance.now()
      if (rowsOfThisRunner.length > 0) yield* index(rowsOfThisRunner)
      if (rows.length < batchSize) return
      below = rows.at(-1)!.position
      // after an upgrade every row is stale, so leave half of the time to the jobs
      yield* Effect.sleep(performance.now() - startedAt)
    }
  })
  // the workers of the inbox warn if the log cannot be read
  const rounds = Effect.forever(Effect.delay(Effect.ignore(round), "1 second"))
  return Effect.provideService(rounds, Clock.Clock, Context.get(runner.cluster, Clock.Clock))
}
