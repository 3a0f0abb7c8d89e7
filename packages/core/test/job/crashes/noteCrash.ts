import type { Log } from "@toolscope/core"
import * as Effect from "effect/Effect"

/** Stores what a process leaves if it dies in the first run of a job with `maxCrashes`. */
export const noteCrash = (log: Log.Log, id: string): Effect.Effect<unknown, Log.LogError> =>
  Effect.andThen(
    log.open(id),
    log.post(`${id}#toolscope-inbox`, { question: "try job 0", askedAt: 0, reply: { answer: { ticks: 0 } } })
  )
