import { Contract } from "@toolscope/core"
import * as Effect from "effect/Effect"

/** For a test whose fake services get no request late, and which does not advance its clock after a lost write. */
export const withoutLateRequests = <A, E, R>(test: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.provideService(test, Contract.DefaultLandsWithin, 0)
