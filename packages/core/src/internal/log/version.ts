/**
 * Tells whether a session has changed, without reading it. A script that answers or closes the entries of one large job
 * then reads that job once, and not once for each entry.
 */
import * as Effect from "effect/Effect"
import type { Log } from "../../Log.ts"
import { type SessionVersion, storeOf } from "./store.ts"

/** Also returns `undefined` if the log cannot say. The caller then reads the whole session, which reports any failure. */
export const readVersion = (log: Log, session: string): Effect.Effect<SessionVersion | undefined> => {
  const read = storeOf(log).readVersion
  return read === undefined ? Effect.undefined : Effect.orElseSucceed(read(session), () => undefined)
}

export const hasSameTicks = (earlier: SessionVersion, now: SessionVersion | undefined): now is SessionVersion =>
  now?.owner === earlier.owner && now.tickCount === earlier.tickCount
