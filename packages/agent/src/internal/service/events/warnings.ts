/**
 * Shows each `Asked` event with the warning that its question has now, because the inbox may have closed the doubt behind it.
 * The stored event never changes. This module owns a cache of the events whose questions are closed, and so final.
 *
 * A question warns if its approval would repeat a write that may have happened.
 *
 * A *revision* is the present warning of a question.
 */
import {
  mayHaveWarning,
  applyRevision,
  type Revision,
  readRevisionsOrNone
} from "@toolscope/core/internal/shared/inbox"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import type { Store } from "../../options/host.ts"
import { listBackgroundCalls } from "../background/backgroundCalls.ts"
import type { LogEffect } from "../records.ts"
import type { ChatEvent } from "./chatEvent.ts"

type Asked = Extract<ChatEvent, { readonly _tag: "Asked" }>

const finalEvents = new WeakMap<ChatEvent, Asked>()

export const isAskedWithWarning = (event: ChatEvent): event is Asked => event._tag === "Asked" && mayHaveWarning(event)

/** Looks in the chat, and then in its background calls, the latest first. */
const findRevisions = Effect.fnUntraced(function* (log: Store, chat: string, eventsToRevise: ReadonlyArray<Asked>) {
  const revisions = new Map<string, Revision>(yield* readRevisionsOrNone(log, chat))
  const lacksRevision = (): boolean => eventsToRevise.some(({ question }) => !revisions.has(question))
  const calls = lacksRevision() ? yield* listBackgroundCalls(log, chat) : []
  for (const { session } of calls.toReversed())
    if (lacksRevision())
      for (const [id, revision] of yield* readRevisionsOrNone(log, session)) revisions.set(id, revision)
  return revisions
})

export const withCurrentWarnings = <Events extends ReadonlyArray<ChatEvent>>(
  log: Store,
  chat: string,
  events: Events
): LogEffect<Events | Arr.ReadonlyArray.With<Events, ChatEvent>> => {
  const warned = events.filter(isAskedWithWarning)
  if (warned.length === 0) return Effect.succeed(events)
  const eventsToRevise = warned.filter((event) => !finalEvents.has(event))
  const readRevisions =
    eventsToRevise.length === 0 ? Effect.succeed(new Map<string, Revision>()) : findRevisions(log, chat, eventsToRevise)
  return Effect.map(readRevisions, (revisions) => {
    const reviseEvent = (event: Asked): Asked => {
      const revision = revisions.get(event.question)
      const revisedEvent = applyRevision(event, revision)
      if (revision?.isFinal === true) finalEvents.set(event, revisedEvent)
      return revisedEvent
    }
    return Arr.map(events, (event): ChatEvent =>
      isAskedWithWarning(event) ? (finalEvents.get(event) ?? reviseEvent(event)) : event
    )
  })
}
