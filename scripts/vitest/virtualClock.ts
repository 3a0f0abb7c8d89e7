// The tests of `npm test` and `npm run test:slow` run in virtual time. The clock jumps to the next timer whenever nothing else is left to do. So a sleep takes no
// time, and a test ends in the same way however busy the machine is. `TestClock` works as usual.
//
// The clock does not wait for processes, sockets or files. A test that needs them belongs into test/live/.
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import { hash } from "node:crypto"
import { afterAll, beforeAll, beforeEach, vi } from "vitest"

const seededBy = (name: string): (() => number) => {
  const random = Effect.runSync(Random.withSeed(Random.Random, name))
  return () => random.nextDoubleUnsafe()
}

/** Runs the tests of the calling file in virtual time. A proof calls this itself. */
export const useVirtualTime = (): void => {
  const real = { setImmediate, clearImmediate }
  /** Effect's clock reads the time from this very object, not from `process`. */
  const { hrtime } = process
  const replaced = (
    [
      [globalThis, "setImmediate"],
      [globalThis, "clearImmediate"],
      [hrtime, "bigint"],
      [AbortSignal, "timeout"],
      [crypto.subtle, "digest"],
      [crypto, "getRandomValues"],
      [Math, "random"]
    ] as const
  ).map(([target, name]) => [target, name, Reflect.get(target, name)] as const)
  /** Effect's fibers take their turns with `setImmediate`: time stands still until none waits for one. */
  const turns = new Set<NodeJS.Immediate>()
  let isOver = false

  beforeAll(() => {
    vi.useFakeTimers({ fakeNodeBuiltins: true, toNotFake: ["setImmediate", "clearImmediate"] })
    Object.assign(globalThis, {
      setImmediate: (run: (...args: ReadonlyArray<unknown>) => void, ...args: ReadonlyArray<unknown>) => {
        const turn = real.setImmediate(() => {
          turns.delete(turn)
          run(...args)
        })
        turns.add(turn)
        return turn
      },
      clearImmediate: (turn: NodeJS.Immediate) => {
        turns.delete(turn)
        real.clearImmediate(turn)
      }
    })
    hrtime.bigint = () => BigInt(Math.round(performance.now() * 1_000_000))
    AbortSignal.timeout = (millis) => {
      const controller = new AbortController()
      setTimeout(() => {
        controller.abort(new DOMException("The operation was aborted due to timeout", "TimeoutError"))
      }, millis)
      return controller.signal
    }
    // the original works in another thread, for which the clock does not wait
    crypto.subtle.digest = (algorithm, data) => {
      const { buffer } = new Uint8Array(
        hash(
          (typeof algorithm === "string" ? algorithm : algorithm.name).replace("-", ""),
          new Uint8Array(data as ArrayBuffer),
          "buffer"
        )
      )
      return Promise.resolve(buffer)
    }
    crypto.getRandomValues = (array) => {
      const bytes = new Uint8Array(array.buffer, array.byteOffset, array.byteLength)
      bytes.set(bytes.map(() => Math.floor(Math.random() * 256)))
      return array
    }
    const advance = () => {
      if (isOver) return
      if (turns.size === 0 && vi.getTimerCount() > 0) vi.advanceTimersToNextTimer()
      real.setImmediate(advance)
    }
    real.setImmediate(advance)
  })

  // Pauses follow from `Math.random`, and ids too through `getRandomValues` above, so a test draws the same numbers in every run.
  beforeEach(({ task }) => {
    Math.random = seededBy(task.fullName)
  })

  afterAll(() => {
    isOver = true
    vi.useRealTimers()
    for (const [target, name, value] of replaced) Reflect.set(target, name, value)
  })
}
