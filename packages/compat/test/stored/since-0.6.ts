/**
 * The session that records have since 0.6.0: one of format 3, in which a person has stopped a write that waited for its
 * approval. It belongs to the records, so do not change it.
 */
import { Fanout, type Log, Plan, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { Mail } from "./tools.ts"

const stopped = Effect.gen(function* () {
  const handle = yield* Fanout.start(Plan.all({ first: Plan.settled(Plan.call(Mail)) }))
  yield* handle.stopCall("/first", "wrong address")
  return (yield* handle.result).first._tag
})

const mails = Effect.all([Effect.scoped(stopped), Effect.suspend(() => Fanout.call(Mail))])

export const mailing = (log: Log.Log) => Session.run(mails, { id: "mailing", log })

export const record = (log: Log.Log) => Effect.flip(mailing(log))
