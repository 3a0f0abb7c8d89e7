/**
 * Holds the answer of a `fetch` back in virtual time. So a timeout inside the tool fires, and that of its call does not.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Fault } from "../faults.ts"
import type { Sender } from "../process.ts"
import { CurrentWork } from "../realTime.ts"

const maxDelayMillis = 600_000

const awaitAbort = (signal: AbortSignal | undefined): Effect.Effect<void> =>
  Effect.callback((resume, done) => {
    if (signal?.aborted === true) return resume(Effect.void)
    signal?.addEventListener("abort", () => resume(Effect.void), { signal: done })
  })

/** Rejects as `fetch` does if the client gives up. Never settles if the process dies first. */
export const holdBack = async (
  { process, work }: Sender,
  fault: Fault,
  response: Response,
  signal: AbortSignal | undefined
): Promise<Response> => {
  process.trial.recordEvent({ _tag: "fault", fault })
  const limitMillis = process.trial.callsByKey.get(work!.key)?.limitMillis ?? Infinity
  const delay = Effect.raceFirst(Effect.sleep(0.9 * Math.min(limitMillis, maxDelayMillis)), awaitAbort(signal))
  await new Promise<void>((resolve) => {
    process.spawn(Effect.map(delay, resolve), Context.make(CurrentWork, work) as Context.Context<any>)
  })
  signal?.throwIfAborted()
  return response
}
