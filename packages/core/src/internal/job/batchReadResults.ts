/**
 * Lets a chat save flushes, as far as "Stored first" in docs/contributing/replay.md allows. In return, the chat flushes
 * the job before it shows anything.
 */
import * as Effect from "effect/Effect"
import type { Json } from "effect/Schema"
import { currentJobOf } from "../engine/calls/runIdentity.ts"
import type { JobFlusher } from "../engine/job/state/jobHost.ts"

/**
 * Run this first in a job. Returns its flush, which must come before anybody outside the job learns what it has done.
 * `mayRunAheadOf` says whether the job may act on a message with this content before it has stored that it took it.
 */
export const batchReadResults = (mayRunAheadOf: (content: Json) => boolean): Effect.Effect<JobFlusher> =>
  Effect.withFiber((fiber) => {
    const { store } = currentJobOf(fiber)!.engine.job!
    store.beginBatching(mayRunAheadOf)
    return Effect.succeed(store)
  })
