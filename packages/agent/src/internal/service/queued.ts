/**
 * The messages that wait for their turn under `concurrency`. They have no events yet, but a page that reloads must show
 * them, or its user would send them again.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"
import { extrasOf } from "../loop/deliver.ts"
import { read } from "../loop/messages.ts"
import type { Store } from "../options/host.ts"
import type { Draft } from "./events/feed.ts"
import type { Worker } from "./host/worker.ts"
import type { AsOwner, Service } from "./methods.ts"
import { numbered, type Stored } from "./records.ts"
import { isFromBackground } from "./waiting.ts"

export type Queued = ReadonlyArray<Extract<Draft, { readonly _tag: "Message" }>>

type ReadQueued = (chat: string, options: AsOwner) => Stored<Queued>

export const QueuedKey: unique symbol = Symbol.for("@toolscope/agent/Queued")

/** Only a service with `concurrency` has a queue. */
export const queuedOf = (service: Service): ReadQueued =>
  (Reflect.get(service, QueuedKey) as ReadQueued | undefined) ?? (() => Effect.succeed([]))

const messagesIn = numbered("message", Schema.Unknown)

export const readQueued = Effect.fnUntraced(function* (log: Store, { rows }: Worker, chat: string) {
  const row = yield* rows.read(chat)
  // a run that has begun may end without reading them, and a page would then wait for ever
  if (row?.holder !== null || row.wanted <= row.served) return []
  return (yield* messagesIn(chat, yield* log.mail(chat))).flatMap(({ number, value }): Queued => {
    const message = read(value as Schema.Json)
    const { again, key, parts = [], signal } = message
    if (signal !== undefined || again === true || isFromBackground(key)) return []
    const said = { ...extrasOf(message, parts, undefined), ...Struct.pick(message, ["text", "key", "replaces"]) }
    return [{ ...said, _tag: "Message", from: "user", number }]
  })
})
