/**
 * The session that records have since 0.5.0: a named job with an owner, a `Refusal`, and a library's error. It belongs
 * to the records, so do not change it.
 */
import { Contract, Fanout, Log, Refusal, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { ledger, Mail } from "./tools.ts"

class CardError extends Error {
  readonly statusCode = 402
  readonly headers = { "request-id": "req_1" }
}

const failWith = (name: string, error: Error) => {
  const execute = () => (ledger.push(name), Promise.reject(error))
  return Effect.map(
    Effect.flip(Fanout.call(Tool.fromPromise(name, { contract: Contract.irreversible, execute }))),
    (failure) => Object(Fanout.reportOf(failure)?.calls[0]?.outcome).error.cause
  )
}

export const job = (log: Log.Log, owner: string) =>
  Effect.gen(function* () {
    const refused = yield* failWith("reserve", new Refusal("sold out"))
    const declined = yield* failWith("charge", new CardError("declined"))
    return [refused instanceof Refusal, declined.statusCode, yield* Fanout.call(Mail)]
  }).pipe(Session.resumable("job", { owner }), Effect.provideService(Log.Current, log))

export const record = (log: Log.Log) => Effect.flip(job(log, "user-1"))
