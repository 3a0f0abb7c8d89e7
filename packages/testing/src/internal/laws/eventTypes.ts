/**
 * Short names for the events of a journal.
 */
import type { Journal } from "@toolscope/core"

export type Event = Journal.Event

export type EventOf<Type extends Event["type"]> = Extract<Event, { readonly type: Type }>
