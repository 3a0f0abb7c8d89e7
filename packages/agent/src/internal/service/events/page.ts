/**
 * Lets async code write chunks to the web page that shows a chat. Each becomes a `Shown` event.
 */
import * as Effect from "effect/Effect"
import type { Page } from "../../model/steps.ts"
import type { Writer } from "./writer.ts"

/**
 * Run this outside the job, or the job's log would record the pauses of a write. `flush` ignores a failed write,
 * because the run reports it.
 */
export const makePageWriter = (writer: Writer, backgroundCall?: string): Effect.Effect<Page> =>
  Effect.map(Effect.context(), (services) => ({
    write: (chunk, key) => writer.add(writer.transcript.recordShownChunk(chunk, key, backgroundCall)),
    hasAsked: (call) => writer.transcript.callsThatAsked.has(call),
    flush: () => Effect.runPromiseWith(services)(Effect.ignore(writer.flush))
  }))
