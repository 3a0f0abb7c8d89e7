/**
 * The user of a chat, as its tools see it, and the services that the application makes for that user.
 */
import { takenIn } from "@toolscope/core/internal/shared/chats"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import type * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import { read } from "../loop/messages.ts"
import { backgroundKey } from "../loop/signals.ts"
import type { Store } from "../options/host.ts"
import type { Stored } from "./records.ts"

/**
 * The chat for which some code runs.
 *
 * @since 0.3.0
 */
export interface Current {
  readonly id: string
  readonly owner: string | undefined
  /**
   * The `context` of the last message of a person that the agent has read. A background call keeps the one with which it
   * started.
   */
  readonly context: Schema.Json | undefined
}

const InChat = Context.Reference<Current | undefined>("@toolscope/agent/Chat/Current", {
  defaultValue: () => undefined
})

export const currentUnsafe = (): Current => {
  const found = Fiber.getCurrent()?.getRef(InChat)
  if (found !== undefined) return found
  throw new Error(
    "this code does not run for a chat of the Chat service. In an async function, call Chat.currentUnsafe() before the first await"
  )
}

export const current: Effect.Effect<Current> = Effect.sync(currentUnsafe)

export type MakeServices = (current: Current) => Layer.Layer<never, unknown, any>

/** The layer gets a memo of its own, or two users would share the services of a layer that is defined once. */
export const servicesOf = (
  make: MakeServices | undefined,
  user: Current
): Effect.Effect<Context.Context<never>, never, Scope.Scope> => {
  const own = Context.make(InChat, user)
  if (make === undefined) return Effect.succeed(own)
  return Effect.flatMap(Effect.scope, (scope) =>
    Layer.buildWithMemoMap(make(user), Layer.makeMemoMapUnsafe(), scope)
  ).pipe(
    Effect.map((made) => Context.merge(Context.omit(Layer.CurrentMemoMap)(made), own)),
    Effect.provideContext(own),
    Effect.orDie
  ) as Effect.Effect<Context.Context<never>, never, Scope.Scope>
}

/** For work outside an answer, such as a late undo. */
export const lastContext = (log: Store, chat: string): Stored<Schema.Json | undefined> =>
  Effect.map(log.read(chat), (ticks) => {
    const messages = takenIn(ticks).map(({ content }) => read(content))
    const ofPeople = messages.filter(
      ({ key, signal }) => signal === undefined && key?.startsWith(backgroundKey) !== true
    )
    return ofPeople.findLast(({ again, context }) => again !== true || context !== undefined)?.context
  })
