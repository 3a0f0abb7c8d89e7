/**
 * Unexplained errors page nobody, so the list of the inbox counts them below its entries.
 */
import { Inbox, type InboxError, type Log } from "@toolscope/core"
import * as Effect from "effect/Effect"

const most = 100

/** Returns `undefined` if there are none, or if the query asks for other entries than the usual ones. */
export const countUnexplained = (
  log: Log.Log,
  query: Inbox.Query
): Effect.Effect<string | undefined, InboxError.InboxError | Log.LogError> => {
  if ((query.kinds ?? query.owner ?? query.after) !== undefined || query.closed === true) return Effect.undefined
  return Effect.map(Inbox.list(log, { ...query, unexplained: true, limit: most }), ({ items: { length }, next }) => {
    if (length === 0) return undefined
    if (length === 1) return "1 call failed with an unexplained error, and may have happened"
    return `${length}${next === null ? "" : "+"} calls failed with unexplained errors, and may have happened`
  })
}
