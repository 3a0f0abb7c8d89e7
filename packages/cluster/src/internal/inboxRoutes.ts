/**
 * The routes of the inbox. Each name sees only the entries of its own sessions.
 */
import * as Inbox from "@toolscope/core/Inbox"
import type { InboxError } from "@toolscope/core/InboxError"
import type { LogError } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import * as HttpApiBuilder from "effect/http-api/HttpApiBuilder"
import { Caller, FullApi, Refused, Unavailable } from "../Api.ts"
import { Runner } from "../Runner.ts"

/** Runs a request within the sessions of the caller. A token name has no dot, so no two names share a session. */
const asCaller = <A>(
  request: (prefix: string, name: string) => Effect.Effect<A, InboxError | LogError>
): Effect.Effect<A, Refused | Unavailable, Caller> =>
  Effect.flatMap(Caller, (name) =>
    Effect.mapError(request(`${name}.`, name), ({ _tag, message, reason }) =>
      _tag === "LogError"
        ? new Unavailable({ message })
        : new Refused({ faults: [{ pointer: "", _tag: reason._tag, message }] })
    )
  )

/** Clients name their sessions without the prefix. */
const shown =
  (prefix: string) =>
  (entry: Inbox.Entry): Inbox.Entry => ({ ...entry, session: entry.session.slice(prefix.length) })

export const inboxRoutes = HttpApiBuilder.group(
  FullApi,
  "inbox",
  Effect.fn(function* (group) {
    const { log } = yield* Runner
    return group.handleAll({
      list: ({ query: { closed, kind, session, ...query } }) =>
        asCaller((prefix) => {
          const own = { prefix, session: session === undefined ? undefined : prefix + session }
          const listed = Inbox.list(log, { ...query, ...own, kinds: kind, closed: closed === "true" })
          return Effect.map(listed, ({ items, next }) => ({ items: items.map(shown(prefix)), next }))
        }),
      show: ({ params: { id } }) => asCaller((prefix) => Effect.map(Inbox.get(log, id, { prefix }), shown(prefix))),
      close: ({ params: { id }, payload: { as, by, note, result } }) =>
        asCaller((prefix, name) =>
          Effect.map(Inbox.close(log, id, as, { prefix, by: by ?? name, note, result }), shown(prefix))
        ),
      retry: ({ params: { id } }) =>
        asCaller((prefix, by) => Effect.map(Inbox.retry(log, id, { prefix, by }), shown(prefix)))
    })
  })
)
