/**
 * Unexplained errors page nobody, so the list of the inbox counts them below its entries.
 */
import type { Inbox, InboxError, Log } from "@toolscope/core"
import type { SqlLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import { listEntries } from "./conversations.ts"

const most = 100

/** Returns `undefined` if there are none, or if the query asks for other entries than the usual ones. */
export const countUnexplained = (
  log: SqlLog.PagedLog,
  query: Inbox.Query
): Effect.Effect<string | undefined, InboxError.InboxError | Log.LogError> => {
  if ((query.kinds ?? query.owner ?? query.after) !== undefined || query.closed === true) return Effect.undefined
  return Effect.map(listEntries(log, { ...query, unexplained: true, limit: most }), ({ items: { length }, next }) => {
    if (length === 0) return undefined
    if (length === 1) return "1 call failed with an unexplained error, and may have happened"
    return `${length}${next === null ? "" : "+"} calls failed with unexplained errors, and may have happened`
  })
}
