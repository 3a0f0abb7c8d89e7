/** Reads old sessions in batches, so that `--before` does not wait for the database many times for each one. */
import type { Log } from "@toolscope/core"
import { controlMailboxOf, eventPageOf } from "@toolscope/core/internal/shared/chats"
import { inboxMailboxOf } from "@toolscope/core/internal/shared/inbox"
import { storeOf } from "@toolscope/core/internal/shared/store"
import type { SqlLog } from "@toolscope/durable"
import { upkeepOf } from "@toolscope/durable/internal/shared/upkeep"
import * as Effect from "effect/Effect"

export const sessionsPerBatch = 200

/** Returns a log that has read these sessions and their mailboxes already. It asks the database for anything else. */
export const readBatch = Effect.fnUntraced(function* (
  log: SqlLog.PagedLog,
  sessions: ReadonlyArray<SqlLog.StoredSession>
): Effect.fn.Return<SqlLog.PagedLog, Log.LogError> {
  const ids = sessions.map(({ id }) => id)
  const names = ids.flatMap((id) => [id, inboxMailboxOf(id), controlMailboxOf(id), eventPageOf(id, 0)])
  // read the ticks last, so that a reply which a session consumes meanwhile is not missed
  const mailboxes = new Map((yield* storeOf(log).readMailboxes(names)).map((mail, i) => [names[i], mail]))
  const ticksById = yield* upkeepOf(log).readSmall(ids)
  const orRead = <A>(known: A | undefined, read: () => Effect.Effect<A, Log.LogError>) =>
    known === undefined ? read() : Effect.succeed(known)
  return {
    ...log,
    read: (id) => orRead(ticksById.get(id), () => log.read(id)),
    mail: (name) => orRead(mailboxes.get(name), () => log.mail(name))
  }
})
