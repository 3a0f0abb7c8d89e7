/**
 * Reads every page of the inbox, for the judges of the chaos runs.
 */
import { Inbox, type Log } from "@toolscope/core"
import * as Effect from "effect/Effect"

export const listInbox = Effect.fnUntraced(function* (log: Log.Log, query: Inbox.Query = {}) {
  const entries: Array<Inbox.Entry> = []
  for (let after: string | null | undefined; after !== null;) {
    const page: Inbox.Page = yield* Inbox.list(log, { ...query, after })
    entries.push(...page.items)
    after = page.next
  }
  return entries
})
