/**
 * Connects an entry with the approvals that warn of it, in both directions.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type { InboxEntry } from "../../Format.ts"
import type { InboxError } from "../../InboxError.ts"
import type { Log, LogError } from "../../Log.ts"
import { mayWarn, tryRevisions } from "../job/read/currentQuestions.ts"
import { day } from "../duplicates/matches.ts"
import { chainOf } from "./changes.ts"
import { entryAt, readEntries } from "./rows.ts"
import { collect, freshIndex, withCurrentWarnings } from "./search.ts"

const mostLinks = 10
const mostCandidates = 100

type Entries = Effect.Effect<ReadonlyArray<InboxEntry>, InboxError | LogError>

/** The calls that it would repeat come first. An entry of a deleted session is left out. */
const listMentioned = Effect.fnUntraced(function* (log: Log, { question, session }: InboxEntry) {
  const named = ((yield* tryRevisions(log, session)).get(question!.id)?.entries ?? []).slice(0, mostLinks)
  const readings = yield* Effect.forEach(new Set(named.map(({ session }) => session)), (id) => readEntries(log, id))
  const items = readings.flatMap(({ items }) => items)
  const now = yield* Clock.currentTimeMillis
  return named.flatMap(({ id }) => items.flatMap((item) => (item.entry.id === id ? [entryAt(item, now)] : [])))
})

/** No index leads from an entry to an approval. So we look at the open ones, and at the closed ones of the following day. */
const listMentioning = Effect.fnUntraced(function* (log: Log, { at, id, session }: InboxEntry) {
  const looseEnd = (yield* readEntries(log, session)).items.find(({ entry }) => entry.id === id)?.looseEnd
  if (looseEnd === undefined) return []
  const tools = chainOf(looseEnd).map(({ call }) => call.spec.tool.name)
  const mayMention = ({ question, tool }: InboxEntry): boolean => tools.includes(tool) && mayWarn(question!)
  const index = yield* freshIndex(log, undefined)
  const found = yield* Effect.forEach(
    [{ states: ["open"] }, { states: ["closed"], since: at, before: at + day }] as const,
    (range) => collect(index, { ...range, kinds: ["approval"] }, undefined, mostCandidates, mayMention)
  )
  const candidates = new Map(found.flat().map((entry) => [entry.id, entry])).values()
  const mentioning: Array<InboxEntry> = []
  for (const [asker, approvals] of Map.groupBy(candidates, (entry) => entry.session)) {
    const revisions = yield* tryRevisions(log, asker)
    const mentions = ({ question }: InboxEntry) => revisions.get(question!.id)?.entries.some((one) => one.id === id)
    mentioning.push(...approvals.filter(mentions))
  }
  return yield* withCurrentWarnings(log, mentioning.slice(0, mostLinks))
})

/** For an approval, the entries that it has warned of. For an entry, those approvals. */
export const listLinked = (log: Log, entry: InboxEntry): Entries => {
  if (entry.kind === "approval") return listMentioned(log, entry)
  return entry.key === undefined ? Effect.succeed([]) : listMentioning(log, entry)
}
