/**
 * A job without a log gets one in memory. After an outage its error leads to that log, so that a retry continues.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { type Log, memory } from "../../Log.ts"
import { listNestedErrors } from "../data/causes.ts"
import { transientLogs } from "../engine/job/transactions.ts"
import { transactionsIn } from "../log/transactions.ts"
import { isModelFailure } from "./outage.ts"
import { statusIn } from "./read/readLog.ts"

const logsByError = new WeakMap<object, { readonly id: string; readonly log: Log }>()

const takeLogOfFailure = (id: string, failure: unknown): Log | undefined => {
  const error = listNestedErrors(failure).find((error) => logsByError.get(error)?.id === id)
  if (error === undefined) return undefined
  const { log } = logsByError.get(error)!
  logsByError.delete(error)
  return log
}

export const withTransientLog = <A, E, R>(
  id: string,
  run: (log: Log) => Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.withFiber((fiber) => {
    const log = takeLogOfFailure(id, fiber.getRef(Schedule.CurrentMetadata).input) ?? memory()
    transientLogs.add(log)
    // inside a transaction, keep no log for a retry, because a rollback may remove the writes that it records
    if (transactionsIn(fiber.context).length > 0) return run(log)
    return Effect.onError(run(log), (cause) => {
      if (!isModelFailure(cause)) return Effect.void
      return Effect.map(Effect.orDie(log.read(id)), (ticks) => {
        if (statusIn(ticks) === "open") logsByError.set(Cause.squash(cause) as object, { id, log })
      })
    })
  })
