/**
 * Reads every page of the inbox, for the judges of the chaos runs.
 */
import { Inbox, type Log } from "@toolscope/core"
import { PostgresLog } from "@toolscope/durable"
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

const listBlockedOrders = (database: string): Promise<ReadonlyArray<unknown>> =>
  Effect.flatMap(PostgresLog.make(database), listInbox).pipe(
    Effect.map((entries) => entries.filter(({ kind }) => kind === "doubt").map(({ params }) => Object(params).order)),
    Effect.scoped,
    Effect.runPromise
  )

/** Returns a problem for each of these orders that no operator would hear of. */
export const findVanished = async (database: string, unpaid: ReadonlyArray<number>): Promise<ReadonlyArray<string>> => {
  const blocked = await listBlockedOrders(database)
  return unpaid.flatMap((order) =>
    blocked.includes(order) ? [] : `order ${order} is unpaid, and the inbox does not list it`
  )
}
