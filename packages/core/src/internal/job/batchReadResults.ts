/**
 * Lets a chat save flushes. The result of a read, of a call of its model, or of a block of `session.once` is then flushed together
 * with the next step, instead of on its own.
 */
import * as Effect from "effect/Effect"
import type { LogError } from "../../Log.ts"
import { currentJobOf } from "../engine/calls/runIdentity.ts"

/** Run this first in a job. Returns its flush, which must come before anybody outside the job learns such a result ("Stored first"). */
export const batchReadResults: Effect.Effect<Effect.Effect<void, LogError>> = Effect.withFiber((fiber) => {
  const job = currentJobOf(fiber)!.engine.job!
  job.store.batchesReadResults = true
  return Effect.succeed(job.store.flush)
})
