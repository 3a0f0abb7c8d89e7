/**
 * Erases the text of deleted sessions from the files of an SQLite log.
 */
import type { Log } from "@toolscope/core"
import type { SqlLog } from "@toolscope/durable"
import { upkeepOf } from "@toolscope/durable/internal/shared/upkeep"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"

const stillBusy =
  "deleted text may still be in the files of the log, because another process kept using it: run toolscope sessions delete --before TIME again later"

/** Returns a warning if that has failed. `log.compact` itself does not wait, because it would block an application. */
export const eraseDeleted = Effect.fnUntraced(function* (
  log: SqlLog.SqlLog
): Effect.fn.Return<string | undefined, Log.LogError> {
  yield* log.compact
  const tries = { until: (isDone: boolean) => isDone, schedule: Schedule.spaced("250 millis"), times: 80 }
  return (yield* Effect.repeat(upkeepOf(log).checkpoint, tries)) ? undefined : stillBusy
})
