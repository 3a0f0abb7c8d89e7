/**
 * Shows each `Asked` event with the warning that its question has now, because the inbox may have closed the doubt behind it.
 * The stored event never changes. This module owns a cache of the events whose questions are closed, and so final.
 */
import { mayWarn, applyRevision, type Revision, tryRevisions } from "@toolscope/core/internal/shared/inbox"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import type { Store } from "../../options/host.ts"
import { listCalls } from "../background/backgroundCalls.ts"
import type { Stored } from "../records.ts"
import type { ChatEvent } from "./chatEvent.ts"

type Asked = Extract<ChatEvent, { readonly _tag: "Asked" }>

const finals = new WeakMap<ChatEvent, Asked>()

export const isWarned = (event: ChatEvent): event is Asked => event._tag === "Asked" && mayWarn(event)

/** Looks in the chat, and then in its background calls, the latest first. */
const findRevisions = Effect.fnUntraced(function* (log: Store, chat: string, wanted: ReadonlyArray<Asked>) {
  const found = new Map<string, Revision>(yield* tryRevisions(log, chat))
  const lacksSome = (): boolean => wanted.some(({ question }) => !found.has(question))
  const calls = lacksSome() ? yield* listCalls(log, chat) : []
  for (const { session } of calls.toReversed())
    if (lacksSome()) for (const [id, revision] of yield* tryRevisions(log, session)) found.set(id, revision)
  return found
})

export const withCurrentWarnings = <Events extends ReadonlyArray<ChatEvent>>(
  log: Store,
  chat: string,
  events: Events
): Stored<Events | Arr.ReadonlyArray.With<Events, ChatEvent>> => {
  const warned = events.filter(isWarned)
  if (warned.length === 0) return Effect.succeed(events)
  const wanted = warned.filter((event) => !finals.has(event))
  const reading = wanted.length === 0 ? Effect.succeed(new Map<string, Revision>()) : findRevisions(log, chat, wanted)
  return Effect.map(reading, (revisions) => {
    const current = (event: Asked): Asked => {
      const revision = revisions.get(event.question)
      const shown = applyRevision(event, revision)
      if (revision?.isFinal === true) finals.set(event, shown)
      return shown
    }
    return Arr.map(events, (event): ChatEvent => (isWarned(event) ? (finals.get(event) ?? current(event)) : event))
  })
}
