/**
 * Verifies and claims a snapshot that is to be resumed.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { AlreadyClaimed, BadSignature, refuse, type SnapshotError } from "./errors.ts"
import type { Snapshot } from "./format.ts"
import { Key, signatureOf } from "./sign.ts"

/**
 * Fails with `BadSignature` if there is a {@link Key}, and the snapshot is not signed with it.
 *
 * @deprecated Store the run in a log: see `Session.run`.
 * @category Deprecated
 * @since 0.1.0
 */
export const verify = (snapshot: Snapshot): Effect.Effect<void, SnapshotError> =>
  Effect.flatMap(Key, (key) =>
    key === undefined
      ? Effect.void
      : Effect.flatMap(signatureOf(snapshot, key), (expected) =>
          isEqualInConstantTime(expected, snapshot.signature ?? "")
            ? Effect.void
            : refuse(new BadSignature({ snapshot: snapshot.snapshot }))
        )
  )

/** Takes the same time wherever the texts differ. */
const isEqualInConstantTime = (a: string, b: string): boolean => {
  let difference = a.length ^ b.length
  for (let i = 0; i < a.length; i++) difference |= a.charCodeAt(i) ^ b.charCodeAt(i)
  return difference === 0
}

/**
 * Claims a snapshot. Fails with `AlreadyClaimed` if somebody else was first.
 *
 * @deprecated Store the run in a log: see `Session.run`.
 * @since 0.1.0
 */
export type Claim = (snapshot: Snapshot) => Effect.Effect<void, SnapshotError>

const claimedInThisProcess = new Set<string>()

/**
 * How snapshots are claimed. Default: once per process. If several processes may resume a snapshot, claim it in a file
 * or a database that they share.
 *
 * @deprecated Store the run in a log: see `Session.run`.
 * @category Deprecated
 * @since 0.1.0
 */
export const Claims: Context.Reference<Claim> = Context.Reference<Claim>("@toolscope/core/Snapshot/Claims", {
  defaultValue:
    () =>
    ({ snapshot }) =>
      Effect.suspend(() => {
        if (claimedInThisProcess.has(snapshot)) return refuse(new AlreadyClaimed({ snapshot, by: "in this process" }))
        claimedInThisProcess.add(snapshot)
        return Effect.void
      })
})
