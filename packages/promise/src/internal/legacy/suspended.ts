/**
 * The part of snapshots that every run needs: the key, and the snapshot in its report.
 *
 * A *snapshot* is the state of a suspended run as JSON, and the *key* signs it. `refused` says why answers that came
 * with `resume` were not accepted.
 */
import type * as CoreReport from "@toolscope/core/Report"
import { Key, suspensionOf } from "@toolscope/core/Snapshot"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import type { SnapshotOptions } from "./snapshot.ts"

export const provideKey = <A, E, R>(
  effect: Effect.Effect<A, E, R>,
  { key }: SnapshotOptions
): Effect.Effect<A, E, R> => (key === undefined ? effect : Effect.provideService(effect, Key, Redacted.make(key)))

/** The snapshot holds secrets, so it is not enumerable. */
export const addSnapshot = (plain: object, report: CoreReport.Report): void => {
  const suspended = suspensionOf(report)
  if (suspended === undefined) return
  Object.defineProperties(plain, {
    snapshot: { get: () => suspended.snapshot },
    refused: { value: suspended.refused.map((reason) => Object.assign({}, reason)) }
  })
}
