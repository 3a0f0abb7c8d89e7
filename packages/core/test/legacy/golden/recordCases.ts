/**
 * Wrote `7669f81.json`, in the same way as `record.ts`.
 */
import { Fanout, Snapshot } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import * as TestClock from "effect/testing/TestClock"
import { casesFor } from "../cases.ts"

const cases = casesFor([])
const suspend = (plan: any, options: Fanout.Options = {}, key?: string) =>
  Effect.flip(Fanout.run<unknown, unknown, never, unknown>(plan, { ...options, runId: "r" })).pipe(
    Effect.map((error: any) => error.reason.snapshot),
    Effect.provideService(Snapshot.Key, key === undefined ? undefined : Redacted.make(key))
  )
const snapshots = Effect.all({
  ...Object.fromEntries(Object.entries(cases).map(([name, plan]) => [name, suspend(plan)])),
  signed: suspend(cases.trip, {}, "secret"),
  budget: suspend(cases.trip, { budget: { calls: 2, costs: { usd: 5 } } })
})
console.log(JSON.stringify(await Effect.runPromise(Effect.provide(snapshots, TestClock.layer()))))
