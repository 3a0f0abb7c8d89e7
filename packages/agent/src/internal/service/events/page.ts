/**
 * The page of a chat, for async code that writes to it.
 */
import * as Effect from "effect/Effect"
import type { Page } from "../../model/steps.ts"
import type { Writer } from "./writer.ts"

/** Run this outside the job, whose log would get the pauses of a write. The run reports a write that fails. */
export const pageOf = (writer: Writer, backgroundCall?: string): Effect.Effect<Page> =>
  Effect.map(Effect.context(), (services) => ({
    write: (chunk, key) => writer.add(writer.transcript.ofShown(chunk, key, backgroundCall)),
    hasAsked: (call) => writer.transcript.askers.has(call),
    flush: () => Effect.runPromiseWith(services)(Effect.ignore(writer.flush))
  }))
