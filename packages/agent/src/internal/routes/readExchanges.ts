/**
 * Reads a chat's events into the view that the routes render.
 */
import type { Log } from "@toolscope/core"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import type { ChatEvent } from "../service/events/chatEvent.ts"
import { isWarned } from "../service/events/warnings.ts"
import type { Service } from "../service/methods.ts"
import { type Queued, queuedOf } from "../service/queued.ts"
import { Exchanges } from "./exchanges.ts"
import { shownIn } from "./shown.ts"

interface Reader {
  readonly chat: Service
  readonly owner: string | undefined
}

/** The view of each chat, by its first event. So a view lasts only while the feed's cache, which has a limit, keeps its events. */
const views = new WeakMap<ChatEvent, { readonly view: Exchanges; readonly prompts: ReadonlyArray<string> }>()

const copyOfField = (value: unknown): unknown => {
  if (value instanceof Map) return new Map(value)
  if (value instanceof Set) return new Set(value)
  return Array.isArray(value) ? value.slice() : value
}

const fieldsOf = (object: object): object =>
  Object.fromEntries(Object.entries(object).map(([name, value]) => [name, copyOfField(value)]))

/** Folds only the new events. A response changes its view, so it gets a copy that shares the parts ("Parts are replaced, never changed"). */
const fold = (events: ReadonlyArray<ChatEvent>): Exchanges => {
  const [first] = events
  if (first?.cursor !== 1) return new Exchanges().add(events)
  // the warning of an approval changes when the inbox closes its doubt
  const prompts = events.filter(isWarned).map(({ prompt }) => prompt)
  const known = views.get(first)
  const isCurrent = known?.prompts.every((prompt, i) => prompt === prompts[i]) === true
  const view = isCurrent ? known.view : new Exchanges()
  views.set(first, { view: view.add(events.slice(view.cursor)), prompts })
  return Object.assign(new Exchanges(), fieldsOf(view), { all: view.all.map(fieldsOf) })
}

export const exchangesOf = ({ chat, owner }: Reader, id: string): Effect.Effect<Exchanges, Log.LogError> =>
  Effect.map(chat.history(id, owner === undefined ? {} : { owner }), fold)

/** The queued messages that will begin an exchange. An unfinished answer comes first. */
export const queuedAfter = Effect.fnUntraced(function* (
  { chat, owner }: Reader,
  id: string,
  { keys, last }: Exchanges
): Effect.fn.Return<Queued, Log.LogError> {
  if (last !== undefined && last.end === undefined) return []
  const queued = yield* queuedOf(chat)(id, owner === undefined ? {} : { owner })
  return Arr.dedupeWith(queued, (a, b) => a.key !== undefined && a.key === b.key)
    .filter(({ key, number }) => number > (last?.message.number ?? 0) && (key === undefined || !keys.has(key)))
    .filter((message) => shownIn(message).replies === undefined)
})

/** The view for a history, which ends with the queued messages. No response may follow it. */
export const historyOf = Effect.fnUntraced(function* (
  reader: Reader,
  id: string
): Effect.fn.Return<Exchanges, Log.LogError> {
  const exchanges = yield* exchangesOf(reader, id)
  const queued = yield* queuedAfter(reader, id, exchanges)
  return exchanges.add(queued.map((message) => ({ ...message, cursor: exchanges.cursor })))
})
