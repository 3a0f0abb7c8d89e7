/**
 * Says whether another process runs a job and writes, so that a second run can wait for it.
 *
 * - **The mark names its writer.** In the column `marks`, each start of the row `scope` has the field `by`. The row names that tick.
 *   Nobody waits for a mark without it.
 * - **A writer that leaves says so**, as after a handover: it sets the `time` of that row to -1, until the next mark.
 * - **An idle job does not count.** Its heartbeats lie in the future, and may be an hour apart (`scopeHeartbeat.ts`).
 */
import { openScopeRowId, type WriteIndex } from "@toolscope/core/internal/shared/inbox"
import { Holder, livenessOf, openHolder } from "@toolscope/core/internal/shared/platform"
import type { LogError } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type { SqlClient } from "effect/sql/SqlClient"
import { runIdempotent } from "./failure.ts"
import { nowSecondsSql } from "./writeSchema.ts"

/** Version 1. `log` tells the logs of one thread apart. */
const Writer = Schema.Struct({ ...Holder.fields, log: Schema.Int })
type Writer = typeof Writer.Type

const decodeMarks = Schema.decodeUnknownOption(
  Schema.fromJsonString(Schema.Array(Schema.Struct({ by: Schema.optionalKey(Writer) })))
)

const findWriterIn = (marks: string | null): Writer | undefined =>
  Option.getOrUndefined(decodeMarks(marks))?.find(({ by }) => by !== undefined)?.by

const timeAfterLeaving = -1

/** A job must be able to end while its log is down. Other processes then wait until the heartbeats have stopped. */
const maxLeaveMillis = 1_000

let holderOfThread: Holder | undefined
let logCount = 0

interface Writers extends Pick<NonNullable<WriteIndex<LogError>["life"]>, "hasOtherWriter" | "leave"> {
  readonly ownWriter: Writer
}

/** `timeoutSeconds` is the time after which a write without a heartbeat counts as cut off. */
export const makeWriters = (sql: SqlClient, timeoutSeconds: number): Writers => {
  const ownWriter: Writer = { ...(holderOfThread ??= openHolder()), log: ++logCount }
  const isOtherLiveWriter = (writer: Writer | undefined): boolean => {
    const isOwn = writer?.token === ownWriter.token && writer.log === ownWriter.log
    return writer !== undefined && !isOwn && livenessOf(writer) !== "gone"
  }
  const now = nowSecondsSql(sql)
  const hasRecentHeartbeat = sql.literal(`w.alive BETWEEN ${now} - ${timeoutSeconds} AND ${now}`)
  return {
    ownWriter,
    hasOtherWriter: (session, when) => {
      const isWrite = when === "inFlight" ? sql`AND w.id <> ${openScopeRowId}` : sql``
      // Concatenating the state keeps SQLite from searching by it, which would visit the running rows of all sessions.
      const selectMarks = sql<{ readonly marks: string | null }>`
        SELECT t.marks FROM toolscope_writes s JOIN toolscope_ticks t ON t.session = s.session AND t.seq = s.seq
        WHERE s.session = ${session} AND s.id = ${openScopeRowId} AND s.time <> ${timeAfterLeaving} AND EXISTS (
          SELECT 1 FROM toolscope_writes w
          WHERE w.session = s.session AND w.state || '' = 'running' AND ${hasRecentHeartbeat} ${isWrite})`
      return Effect.map(runIdempotent(selectMarks), (rows) =>
        rows.some(({ marks }) => isOtherLiveWriter(findWriterIn(marks)))
      )
    },
    leave: (session, seq) =>
      Effect.callback((resume) => {
        const update = sql`UPDATE toolscope_writes SET time = ${timeAfterLeaving}
          WHERE session = ${session} AND id = ${openScopeRowId} AND seq = ${seq}`
        const fiber = Effect.runFork(runIdempotent(update))
        const timer = setTimeout(() => {
          fiber.interruptUnsafe()
          resume(Effect.void)
        }, maxLeaveMillis)
        fiber.addObserver(() => {
          clearTimeout(timer)
          resume(Effect.void)
        })
      })
  }
}
