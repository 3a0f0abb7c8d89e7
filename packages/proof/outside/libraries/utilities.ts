/**
 * Fixed bugs of pools, queues and caches. Each test makes ordinary calls, and chooses no timing.
 */
import { EventEmitter } from "node:events"
import { setImmediate as nextTurn } from "node:timers/promises"
import type { Caller, Subject } from "./subject.ts"

const cachesEveryLoad: Subject["open"] = ({ LRUCache }, io) => {
  const loaded = new Set<string>()
  const cache = new LRUCache({
    max: 10,
    ttl: 300_000,
    allowStaleOnFetchAbort: true,
    ignoreFetchAbort: true,
    fetchMethod: (key: string) => io().then(() => loaded.add(key).size)
  })
  const read =
    (key: string): Caller =>
    (signal) =>
      cache.fetch(key, { signal })
  return {
    callers: { ada: read("a"), bob: read("a"), eve: read("b") },
    holds: () => [...loaded].every((key) => cache.has(key))
  }
}

export const utilities: ReadonlyArray<Subject> = [
  {
    library: "cockatiel",
    buggy: "3.2.1",
    fixed: "4.0.0",
    bug: "an aborted call blocks the queue of a bulkhead",
    open: ({ bulkhead }, io) => {
      const slots = bulkhead(1, 10)
      const work: Caller = (signal) => slots.execute((call: { signal: AbortSignal }) => io(call.signal), signal)
      return { callers: { ada: work, bob: work, eve: work }, holds: () => slots.executionSlots === 1 }
    }
  },
  {
    library: "generic-pool",
    buggy: "3.5.0",
    fixed: "3.6.0",
    bug: "`clear` misses a connection that is still opening",
    open: ({ default: library }, io) => {
      let connections = 0
      const factory = {
        create: async () => {
          connections++
          await io()
          return {}
        },
        destroy: async () => connections--
      }
      const pool = library.createPool(factory, { max: 2 })
      const script: Caller = async (signal) => {
        await Promise.allSettled([1, 2].map(() => pool.use(() => io(signal))))
        await pool.drain()
        await pool.clear()
      }
      return { callers: { script }, holds: () => connections === 0 }
    }
  },
  {
    library: "lru-cache",
    buggy: "11.2.1",
    fixed: "11.6.9",
    bug: "a load that outlives its abort is not cached",
    open: cachesEveryLoad
  },
  {
    library: "lru-cache",
    buggy: "11.2.2",
    fixed: "11.6.9",
    bug: "the same, if another key arrives after the abort",
    open: cachesEveryLoad
  },
  {
    library: "p-memoize",
    buggy: "6.0.2",
    fixed: "7.0.0",
    bug: "two simultaneous calls both load",
    open: ({ default: memoize }, io) => {
      let loads = 0
      const load = memoize(() => io().then(() => ++loads))
      const read: Caller = () => load("a")
      return { callers: { ada: read, bob: read }, holds: () => loads <= 1 }
    }
  },
  {
    library: "p-queue",
    buggy: "9.1.0",
    fixed: "9.1.1",
    bug: "an aborted task waits for its turn before it rejects",
    open: ({ default: Queue }, io) => {
      const queue = new Queue({ concurrency: 1 })
      const waiting = new Set<AbortSignal>()
      let isPrompt = true
      const add: Caller = (signal) => {
        waiting.add(signal)
        signal.addEventListener("abort", () => void nextTurn().then(() => (isPrompt &&= !waiting.has(signal))))
        return queue.add(() => io(signal), { signal }).finally(() => waiting.delete(signal))
      }
      return { callers: { ada: add, bob: add, eve: add }, holds: () => isPrompt }
    }
  },
  {
    library: "pg-pool",
    buggy: "2.0.3",
    fixed: "2.0.4",
    bug: "one caller's timeout drops the others from the queue",
    open: ({ default: Pool }, io) => {
      class Client extends EventEmitter {
        connect = (done: () => void) => void io().then(done)
        end = (done?: () => void) => done?.()
      }
      const pool = new Pool({ Client, connectionTimeoutMillis: 2_000, max: 1 })
      let hasStarved = false
      const query: Caller = (signal) =>
        pool.connect().then(
          (client: { release: () => void }) => io(signal).finally(() => client.release()),
          () => (hasStarved ||= pool.idleCount > 0)
        )
      const twice: Caller = (signal) => query(signal).then(() => query(signal))
      return { callers: { ada: twice, bob: twice, eve: twice }, holds: () => !hasStarved }
    }
  },
  {
    library: "tarn",
    buggy: "3.0.1",
    fixed: "3.0.2",
    bug: "an abort just after a validation leaks the connection",
    open: ({ default: { Pool } }, io) => {
      const ask = () => io().then(() => ({}))
      const pool = new Pool({ create: ask, validate: ask, destroy: () => {}, min: 0, max: 2 })
      const query: Caller = async (signal) => {
        const request = pool.acquire()
        signal.addEventListener("abort", () => request.abort())
        const connection = await request.promise
        await io(signal).finally(() => pool.release(connection))
      }
      return { callers: { ada: query, bob: query }, holds: () => pool.numUsed() === 0 }
    }
  }
]
