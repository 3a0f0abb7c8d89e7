/**
 * The parts that the two entries for promises share.
 */
import * as Effect from "effect/Effect"
import { connectionResetError } from "./harness.ts"
import { promiseRequest } from "./requests.ts"

export const awaitAsEffect = <A>(call: () => A | PromiseLike<A>): Effect.Effect<A> => Effect.promise(async () => call())

/**
 * Marks a request of a fake service. A sweep loses it once before it runs and once after, and rejects with `error()`: the
 * error that your real client has for a broken connection. The default has the code `ECONNRESET`. Outside a sweep, this only
 * calls `send`.
 *
 * Nothing can freeze a promise, so a function of a crashed process continues up to its next `request`, which never settles.
 *
 * @category Sweeps
 * @since 0.4.0
 */
export const request = <A>(send: () => A | PromiseLike<A>, error: () => unknown = connectionResetError): Promise<A> =>
  promiseRequest(send, error)
