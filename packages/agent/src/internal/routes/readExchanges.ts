/**
 * Reads a chat's events into the view that the routes render.
 */
import type { Log } from "@toolscope/core"
import * as Effect from "effect/Effect"
import type { Service } from "../service/methods.ts"
import { Exchanges } from "./exchanges.ts"

export const exchangesOf = (
  { chat, owner }: { readonly chat: Service; readonly owner: string | undefined },
  id: string
): Effect.Effect<Exchanges, Log.LogError> =>
  Effect.map(chat.history(id, owner === undefined ? {} : { owner }), (events) => new Exchanges().add(events))
