/**
 * Connects an entry with the approvals that warn of it, in both directions.
 *
 * An approval warns if its call may repeat an earlier write. A *revision* is the current form of a question, with the
 * entries that it mentions.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type { InboxEntry } from "../../Format.ts"
import type { InboxError } from "../../InboxError.ts"
import type { Log, LogError } from "../../Log.ts"
import { mayHaveWarning, readRevisionsOrNone } from "../job/read/currentQuestions.ts"
import { dayMillis } from "../duplicates/matches.ts"
import { listCallChain } from "./history.ts"
import { entryAsOf, readInboxExcerpt } from "./rows.ts"
import { collectEntries, openRefreshedIndex, withCurrentWarnings } from "./search.ts"

const maxLinks = 10
const maxCandidates = 100

type Entries = Effect.Effect<ReadonlyArray<InboxEntry>, InboxError | LogError>

/**
 * The entries of which an approval warns. Those of the calls that it would repeat come first. An entry of a deleted
 * session is left out.
 */
const listEntriesWarnedOf = Effect.fnUntraced(function* (log: Log, { question, session }: InboxEntry) {
  const warnedOf = ((yield* readRevisionsOrNone(log, session)).get(question!.id)?.entries ?? []).slice(0, maxLinks)
  const snapshots = yield* Effect.forEach(new Set(warnedOf.map(({ session }) => session)), (id) =>
    readInboxExcerpt(log, id)
  )
  const items = snapshots.flatMap(({ items }) => items)
  const now = yield* Clock.currentTimeMillis
  return warnedOf.flatMap(({ id }) => items.flatMap((item) => (item.entry.id === id ? [entryAsOf(item, now)] : [])))
})

/**
 * The approvals that warn of an entry. No index leads from an entry to an approval, so we search the open approvals,
 * and the closed ones of the 24 hours after the entry.
 */
const listApprovalsWarningOf = Effect.fnUntraced(function* (log: Log, { at, id, session }: InboxEntry) {
  const unsettledWrite = (yield* readInboxExcerpt(log, session)).items.find(
    ({ entry }) => entry.id === id
  )?.unsettledWrite
  if (unsettledWrite === undefined) return []
  const tools = listCallChain(unsettledWrite).map(({ call }) => call.spec.tool.name)
  const mayMention = ({ question, tool }: InboxEntry): boolean => tools.includes(tool) && mayHaveWarning(question!)
  const index = yield* openRefreshedIndex(log, undefined)
  const approvalsByRange = yield* Effect.forEach(
    [{ states: ["open"] }, { states: ["closed"], since: at, before: at + dayMillis }] as const,
    (range) => collectEntries(index, { ...range, kinds: ["approval"] }, undefined, maxCandidates, mayMention)
  )
  const candidates = new Map(approvalsByRange.flat().map((entry) => [entry.id, entry])).values()
  const mentioning: Array<InboxEntry> = []
  for (const [askingSession, approvals] of Map.groupBy(candidates, (entry) => entry.session)) {
    const revisions = yield* readRevisionsOrNone(log, askingSession)
    const mentions = ({ question }: InboxEntry) =>
      revisions.get(question!.id)?.entries.some((warnedEntry) => warnedEntry.id === id)
    mentioning.push(...approvals.filter(mentions))
  }
  return yield* withCurrentWarnings(log, mentioning.slice(0, maxLinks))
})

/** For an approval, the entries that it has warned of. For an entry, those approvals. */
export const listLinkedEntries = (log: Log, entry: InboxEntry): Entries => {
  if (entry.kind === "approval") return listEntriesWarnedOf(log, entry)
  return entry.key === undefined ? Effect.succeed([]) : listApprovalsWarningOf(log, entry)
}
