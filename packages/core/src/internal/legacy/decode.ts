/**
 * Reads a snapshot from JSON.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { BadSnapshot, refuse, type SnapshotError } from "./errors.ts"
import { Json, type Snapshot } from "./format.ts"

/**
 * Reads a snapshot from JSON. Fails with `BadSnapshot`.
 *
 * @deprecated Store the run in a log: see `Session.run`.
 * @category Deprecated
 * @since 0.1.0
 */
export const decode = (json: unknown): Effect.Effect<Snapshot, SnapshotError> => {
  const decoded = Schema.decodeUnknownResult(Json, { errors: "all" })(json)
  return decoded._tag === "Success"
    ? Effect.succeed(decoded.success)
    : refuse(new BadSnapshot({ cause: String(decoded.failure) }))
}
