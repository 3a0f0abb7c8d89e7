/**
 * A **rate limit** allows a tool only so many attempts per window of time. Further attempts wait, or are refused. Users take
 * turns, or else sessions, and the attempts of each pass in order of arrival. If the service asks for a pause, such as with `Retry-After`, all attempts of the limit respect it.
 *
 * An attempt waits in the queue: it holds no permit, and its timeouts pause. A `deadline`, a stop and `maxWait` end the wait.
 *
 * Only `concurrency` calls wait at a limit at once; other keys are not delayed. The rest face `authorize` and start
 * their `maxWait` when they move up, so fewer than twice `concurrency` calls run after a permission is withdrawn.
 *
 * Without `owner`, each session or lone fan-out is one user. One user's attempts pass in order, but other tools and
 * fan-outs may overtake one that has no free permit. An attempt counts only once it has its permits, so no burst
 * exceeds the limit.
 *
 * An error asks for a pause with a client's `Retry-After`, or a field `retryAfterMillis`, which the errors of HTTP
 * tools, MCP servers and models have. The waiting attempts resume at slightly different moments. `RateLimit.tool({ key:
 * "crm" })` respects pauses without setting a limit.
 *
 * An attempt that waits or is refused has not reached its tool, so it cannot have changed anything. If it is refused, its
 * call has `Failed` with a `CallError` (`NotReached`). If it is stopped, the call is `Cancelled`. Retries count as attempts.
 *
 * In a `pipe`, the last guard runs first. So after `Circuit.tool(…), RateLimit.tool(…)`, an attempt waits for the
 * rate limit, and then passes the circuit breaker.
 *
 * By default, each process has its own state. To share it, provide a `RateLimiterStore` of Effect to the fan-out:
 * `Runner.layerRateLimits` or `SqlRateLimiter.layerStore` for the log's database, or `RateLimiter.layerStoreRedis()`. The processes then share the pauses too.
 * Each attempt waits for up to two round trips to that store for each limit.
 *
 * @category Guard tools
 * @since 0.1.0
 */
import type { Tool } from "@toolscope/core"
import { currentParking, withParkingQueues } from "@toolscope/core/internal/shared/limits"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { dual } from "effect/Function"
import { faultsOf, inFrontOf, keyOf } from "./internal/guards/options.ts"
import { lineOfPause, respectingPauses } from "./internal/guards/pauses.ts"
import { counterOf, type Limit } from "./internal/guards/rateLimiter.ts"
import { passLimit } from "./internal/guards/stacked.ts"

/** Default `maxWait` for a pause that the service asks for, in milliseconds. */
const defaultPause = 10_000

/**
 * @since 0.1.0
 */
export interface Options {
  /** How many attempts may start per window. Default: any number, except in the pauses that the service asks for. */
  readonly limit?: number
  /** The length of a window, which begins with its first attempt. Required with `limit`. */
  readonly window?: Duration.Input
  /**
   * - `"fixed-window"` (default): allows `limit` attempts at once, and again when the window is over. Around the border of two
   *   windows, almost twice as many may start
   * - `"token-bucket"`: allows one attempt every `window / limit`, and saves up to `limit` of them
   */
  readonly algorithm?: "fixed-window" | "token-bucket"
  /**
   * When the limit is used up, `"delay"` (default) lets attempts wait, and `"fail"` refuses them.
   *
   * Do not use `"fail"` for a tool that asks questions. When its handler runs again after a suspension, it must pass
   * the limit again, and a refusal then fails a call that was half done.
   */
  readonly onExceeded?: "delay" | "fail"
  /**
   * The longest time that an attempt may wait. Default: 10 seconds for a pause that the service asks for, otherwise no limit.
   * The time that it would wait for a permit anyway does not count.
   */
  readonly maxWait?: Duration.Input
  /** How many attempts may wait in this process. Further ones are refused. The calls of a tool in one fan-out count only up to its `concurrency`. Default 1,000. */
  readonly waiting?: number
  /**
   * Tools with the same key share the pauses, and the limit if it is the same, in all sessions of this process. Default: the
   * name of the tool. A function of the parameters makes
   * one limit per value, for example per host. The store in memory never forgets a key.
   */
  readonly key?: string | ((params: never) => string)
  /** If the store cannot be used, `"fail"` (default) refuses attempts, and `"allow"` lets them run without a limit. */
  readonly onStoreError?: "allow" | "fail"
}

/**
 * Adds a rate limit to a tool. Everything else about the tool stays the same.
 *
 * Throws a `RangeError` that lists all invalid options.
 *
 * @example
 * ```ts
 * import { Contract, Fanout, Plan, Tool } from "@toolscope/core"
 * import { RateLimit } from "@toolscope/node"
 * import * as Effect from "effect/Effect"
 *
 * const Look = Tool.make("look", {
 *   contract: Contract.readOnly,
 *   handler: () => Effect.succeed("here")
 * }).pipe(RateLimit.tool({ limit: 2, window: "1 hour", onExceeded: "fail" }))
 *
 * const four = Plan.all(Array.from({ length: 4 }, () => Plan.settled(Plan.call(Look))))
 * const outcomes = await Effect.runPromise(Fanout.run(four))
 * console.log(outcomes.map(({ _tag }) => _tag)) // => [ 'Succeeded', 'Succeeded', 'Failed', 'Failed' ]
 * ```
 *
 * @category Guard tools
 * @since 0.1.0
 */
export const tool: {
  (options: Options): <T extends Tool.Base>(self: T) => T
  <T extends Tool.Base>(self: T, options: Options): T
} = dual(2, (self: Tool.Any, options: Options): unknown => {
  const {
    algorithm = "fixed-window",
    key,
    limit,
    maxWait,
    onExceeded = "delay",
    onStoreError = "fail",
    waiting = 1_000
  } = options
  const faults = faultsOf("RateLimit.tool")
  if (limit !== undefined) faults.whole("limit", limit, 1)
  const window = limit === undefined ? undefined : Duration.millis(faults.duration("window", options.window))
  if (limit === undefined && options.window !== undefined) faults.add("window: pass limit, too")
  faults.oneOf("algorithm", algorithm, ["fixed-window", "token-bucket"])
  faults.oneOf("onExceeded", onExceeded, ["delay", "fail"])
  faults.oneOf("onStoreError", onStoreError, ["allow", "fail"])
  faults.whole("waiting", waiting, 1)
  const longest = maxWait === undefined ? Infinity : faults.duration("maxWait", maxWait)
  if (onExceeded === "fail" && (maxWait !== undefined || options.waiting !== undefined)) {
    faults.add('maxWait, waiting: with onExceeded "fail" nothing waits')
  }
  faults.check()
  const patience = { onExceeded, onStoreError, maxWait: longest, waiting }
  const longestPause = onExceeded === "fail" ? 0 : maxWait === undefined ? defaultPause : longest
  const makeLimit = (name: string): Limit | undefined =>
    limit === undefined || window === undefined ? undefined : { key: name, limit, window, algorithm }
  const listLines = (params: unknown): ReadonlyArray<string> => {
    const name = keyOf(self, key, params)
    const counted = makeLimit(name)
    return counted === undefined ? [lineOfPause(name)] : [lineOfPause(name), counterOf(counted)]
  }
  const guard: Tool.Guard = (reach, params) => {
    const name = keyOf(self, key, params)
    const counted = makeLimit(name)
    return Effect.flatMap(currentParking, (parking) => {
      const inTurn = counted === undefined ? Effect.void : passLimit(counted, patience, parking)
      return respectingPauses(name, longestPause, parking, inTurn, reach)
    })
  }
  return inFrontOf("RateLimit.tool", self, withParkingQueues(listLines, guard))
})
