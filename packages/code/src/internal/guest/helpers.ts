/**
 * Helpers that programs would otherwise write themselves, each time a little differently: retries, limits on concurrency, timers.
 */
import type { Branch } from "./branch.ts"
import { allOf } from "./combinators.ts"
import { type Body, branchOf, Promise, promiseOf, task } from "./promise.ts"
import { sleep } from "./requests.ts"
import { stop } from "./stop.ts"

const check = (name: string, count: unknown, run: unknown, example: string): void => {
  if (typeof run !== "function") throw new TypeError(`${name} needs a function: ${example}`)
  if (typeof count !== "number" || !(count >= 1))
    throw new RangeError(`${name} needs a number of at least 1, got ${String(count)}: ${example}`)
}

/** A further try would get the same answer, or go against a person's. */
const isFinal = (error: unknown): boolean =>
  error instanceof Error && (["Denied", "Refused"].includes(error.name) || "hasSucceeded" in error)

function* retrying(tries: number, run: (attempt: number) => unknown): Body {
  for (let attempt = 1, last: { readonly error: unknown } | undefined; ; attempt++) {
    try {
      return yield run(attempt)
    } catch (error) {
      // if the host refuses to repeat a call, the reason to report is why that call failed
      if (last !== undefined && (error as { readonly isRepeat?: boolean } | null)?.isRepeat === true) throw last.error
      if (attempt >= tries || isFinal(error)) throw error
      last = { error }
    }
    yield promiseOf(sleep(Math.min(100 * 2 ** (attempt - 1), 10_000)))
  }
}

export const retry = (tries: number, run: (attempt: number) => unknown): Promise =>
  task(() => {
    check("retry", tries, run, "retry(3, () => tools.name(params))")
    return retrying(tries, run)
  })

export const mapLimit = (
  items: Iterable<unknown>,
  limit: number,
  run: (item: unknown, index: number) => unknown
): Promise =>
  task(function* () {
    check("mapLimit", limit, run, "mapLimit(items, 4, (item) => tools.name(item))")
    const list = [...items]
    const values: Array<unknown> = list.map(() => undefined)
    let next = 0
    function* work(): Generator<unknown, void> {
      while (next < list.length) {
        const index = next++
        values[index] = yield run(list[index], index)
      }
    }
    yield allOf(() => Array.from({ length: Math.min(limit, list.length) }, () => task(work)))
    return values
  })

/** The sleep and the callback of each timer that has not elapsed. */
const timers = new Map<unknown, ReadonlyArray<Branch>>()

export const setTimeout = (
  run: (...args: ReadonlyArray<unknown>) => unknown,
  millis?: unknown,
  ...args: ReadonlyArray<unknown>
): number => {
  const timer = sleep(Number(millis) || 0)
  const callback = promiseOf(timer).then(() => {
    timers.delete(timer.id)
    run(...args)
  })
  timers.set(timer.id, [timer, branchOf(callback)])
  return timer.id
}

export const clearTimeout = (id: unknown): void => {
  stop(timers.get(id) ?? [], {})
  timers.delete(id)
}

export const queueMicrotask = (run: () => unknown): void => void Promise.resolve().then(() => void run())
