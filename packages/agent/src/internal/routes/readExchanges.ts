/**
 * Reads a chat's events into the view that the routes render.
 */
import type { Log } from "@toolscope/core"
import * as Effect from "effect/Effect"
import type { ChatEvent } from "../service/events/chatEvent.ts"
import type { Service } from "../service/methods.ts"
import { Exchanges } from "./exchanges.ts"

/** The view of each chat, by its first event. So a view lasts only while the feed's cache, which has a limit, keeps its events. */
const views = new WeakMap<ChatEvent, Exchanges>()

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
  const view = views.get(first) ?? new Exchanges()
  views.set(first, view.add(events.slice(view.cursor)))
  return Object.assign(new Exchanges(), fieldsOf(view), { all: view.all.map(fieldsOf) })
}

export const exchangesOf = (
  { chat, owner }: { readonly chat: Service; readonly owner: string | undefined },
  id: string
): Effect.Effect<Exchanges, Log.LogError> => Effect.map(chat.history(id, owner === undefined ? {} : { owner }), fold)
