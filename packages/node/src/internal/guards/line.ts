/**
 * Attempts that wait for a token. Each store and limit has one queue, in which owners take turns. Only the first attempt in the queue asks the
 * store, so an attempt that leaves the queue uses up no token.
 *
 * - **Permits first.** An attempt waits without its permits, and takes its token only when it has them again. Tokens that
 *   were taken earlier would reach the service together.
 */
import { CallError } from "@toolscope/core"
import type { Parking } from "@toolscope/core/internal/shared/limits"
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { perStore } from "./own.ts"
import { counterOf, type Limit, type Store, take } from "./rateLimiter.ts"
import { Line, type Waiter } from "./waiters.ts"

export interface Patience {
  readonly onExceeded: "delay" | "fail"
  /** The longest wait in milliseconds. */
  readonly maxWait: number
  /** The most attempts that may wait. */
  readonly waiting: number
  readonly onStoreError: "allow" | "fail"
}

type Waiting = Effect.Effect<void, CallError.NotReached>

const linesOf = perStore((_: Store) => new Map<string, Line>())

const refuse = (why: string, retryAfterMillis?: number): Effect.Effect<never, CallError.NotReached> =>
  Effect.fail(new CallError.NotReached({ why, ...(retryAfterMillis === undefined ? {} : { retryAfterMillis }) }))

/** Takes a token. Waits for it if `onExceeded` is `"delay"`. */
export const token = (store: Store, limit: Limit, patience: Patience, parking: Parking): Waiting => {
  const { maxWait, onExceeded, onStoreError } = patience
  const [name, counter] = [nameOf(limit), counterOf(limit)]

  /** Returns the milliseconds until a token is due, or 0 if the attempt may pass. */
  const ask = Effect.flatMap(take(store, limit), (answer): Effect.Effect<number, CallError.NotReached> => {
    if (answer._tag === "exceeded") return Effect.succeed(answer.millis)
    if (answer._tag === "taken" || onStoreError === "allow") return Effect.succeed(0)
    return refuse(`the store of ${name} cannot be used: ${answer.detail}`)
  })
  const usedUp = (millis: number) => refuse(`${name} is used up`, millis)
  if (onExceeded === "fail") return Effect.flatMap(ask, (millis) => (millis === 0 ? Effect.void : usedUp(millis)))

  const waitIn = Effect.fnUntraced(function* (line: Line, waiter: Waiter) {
    for (;;) {
      const now = yield* Clock.currentTimeMillis
      const { dueAt } = line
      if (line.first !== waiter) {
        waiter.changed.closeUnsafe()
        if (dueAt !== undefined) yield* parking.park(counter)
        yield* waiter.changed.await
        // the attempt before this one reaches its tool first, and a long line needs no deep stack
        yield* Effect.yieldNow
      } else if (dueAt !== undefined && dueAt > now) {
        if (dueAt - now > maxWait - waiter.time.elapsed) return yield* usedUp(dueAt - now)
        yield* parking.park(counter)
        yield* Effect.sleep(dueAt - now)
      } else {
        yield* parking.unpark(() => line.delay(waiter))
        const millis = yield* ask
        if (millis === 0) return line.endTurn(waiter)
        line.postpone(waiter, (yield* Clock.currentTimeMillis) + millis)
      }
    }
  })

  const waitInTime = (line: Line, waiter: Waiter): Waiting => {
    if (maxWait === Infinity) return waitIn(line, waiter)
    const tooLate = () => refuse(`${name} did not allow the attempt within ${maxWait} ms`)
    return Effect.raceFirst(waitIn(line, waiter), Effect.flatMap(waiter.time.awaitElapsed(maxWait), tooLate))
  }

  const inTurn = (clock: Clock.Clock) =>
    Effect.uninterruptibleMask((restore): Waiting => {
      const lines = linesOf(store)
      const line = lines.get(counter) ?? new Line()
      const waiter = line.join(parking, patience.waiting, clock)
      if (waiter === undefined) return refuse(`${line.length} attempts already wait for ${name}`)
      lines.set(counter, line)
      const leave = Effect.sync(() => {
        line.leave(waiter)
        if (line.length === 0) lines.delete(counter)
      })
      return Effect.ensuring(restore(waitInTime(line, waiter)), leave)
    })
  return Clock.clockWith(inTurn)
}

const nameOf = ({ key, limit, window }: Limit): string =>
  `the rate limit ${key} (${limit} per ${Duration.format(window)})`
