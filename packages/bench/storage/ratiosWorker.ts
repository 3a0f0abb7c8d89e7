/** One contender of `ratios.ts`. Each measurement returns milliseconds, and fails if a call has run twice. */
import assert from "node:assert"
import { setTimeout as sleep } from "node:timers/promises"
import { apps } from "./ratiosApps.ts"

export type Way = keyof typeof apps
export type Request = readonly [measurement: keyof typeof measurements, size: number]

const calledAt = new Map<string, number>()
const onCall = new Map<string, (at: number) => void>()
/** No call returns before this has resolved. */
let gate: Promise<unknown> = Promise.resolve()

const write = async (call: string): Promise<string> => {
  if (calledAt.has(call)) {
    console.error(`${call} has run twice`)
    process.exit(1)
  }
  calledAt.set(call, performance.now())
  onCall.get(call)?.(performance.now())
  await gate
  return call
}

const awaitCall = async (call: string): Promise<number> =>
  calledAt.get(call) ?? new Promise<number>((resolve) => onCall.set(call, resolve))

const [way, url] = process.argv.slice(2) as [Way, string]
const app = await apps[way](url, write)

const makeIds = (count: number): ReadonlyArray<string> => Array.from({ length: count }, () => crypto.randomUUID())
const median = (numbers: ReadonlyArray<number>): number => numbers.toSorted((a, b) => a - b)[numbers.length >> 1] ?? NaN

const time = async (work: () => Promise<unknown>): Promise<number> => {
  const start = performance.now()
  await work()
  return performance.now() - start
}

const medianOf = async <A>(items: Iterable<A>, sample: (item: A) => Promise<number>): Promise<number> => {
  const samples: Array<number> = []
  for (const item of items) samples.push(await sample(item))
  return median(samples)
}

/** The time from `cause` to this call. The pause lets the work of the last sample end. */
const timeUntilCall = async (call: string, cause: () => Promise<unknown>): Promise<number> => {
  await sleep(60 + Math.random() * 60)
  const start = performance.now()
  await cause()
  return (await awaitCall(call)) - start
}

/** A job with a long log stays in memory for about 50 ms for each signal that it has taken. */
const restMillisAfter = (signals: number): number => 2_000 + 55 * signals

let queuedIds: ReadonlyArray<string> = []
let openGate = (): void => {}

const measurements = {
  warmUp: async (rounds: number) => {
    for (let round = 0; round < rounds; round++) {
      const approveAndSignal = async (id: string) => {
        const approve = await app.startApproval(id)
        await app.start("listener", { id: `${id}s`, count: 1 })
        await Promise.all([approve(), app.signal(`${id}s`, 0), awaitCall(`${id}/0`), awaitCall(`${id}s/0`)])
      }
      await Promise.all([
        ...makeIds(30).map((id) => app.run("calls", { id, count: 5 })),
        ...makeIds(8).map(approveAndSignal)
      ])
      await Promise.all([app.countPage(50), app.run("parent", { id: crypto.randomUUID(), count: 10 })])
    }
    return sleep(2_000, 0)
  },
  one: (samples: number) => medianOf(makeIds(samples), (id) => time(() => app.run("calls", { id, count: 5 }))),
  answer: async (samples: number) => {
    const jobs = await Promise.all(makeIds(samples).map(async (id) => ({ id, approve: await app.startApproval(id) })))
    await sleep(1_500)
    return medianOf(jobs, ({ approve, id }) => timeUntilCall(`${id}/0`, approve))
  },
  signal: async (samples: number) => {
    const ids = makeIds(samples)
    await Promise.all(ids.map((id) => app.start("listener", { id, count: 1 })))
    await sleep(1_500)
    return medianOf(ids, (id) => timeUntilCall(`${id}/0`, () => app.signal(id, 0)))
  },
  children: (count: number) => time(() => app.run("parent", { id: crypto.randomUUID(), count })),
  burst: (count: number) => time(() => Promise.all(makeIds(count).map((id) => app.run("calls", { id, count: 5 })))),
  page: (limit: number) =>
    medianOf(Array(21).keys(), () => time(async () => assert.strictEqual(await app.countPage(limit), limit))),
  event: async (samples: number) => {
    const id = crypto.randomUUID()
    const onEvent = new Map<unknown, (at: number) => void>()
    await app.start("listener", { id, count: samples, isFollowed: true })
    const following = app.follow(id, (call) => onEvent.get(call)?.(performance.now()))
    const millis = await medianOf(Array(samples).keys(), async (number) => {
      const call = `${id}/${number}`
      const eventAt = new Promise<number>((resolve) => onEvent.set(call, resolve))
      await sleep(200 + Math.random() * 250)
      await app.signal(id, number)
      return (await eventAt) - (await awaitCall(call))
    })
    await following
    return millis
  },
  wakeUp: async (signals: number) => {
    const ids = makeIds(signals > 100 ? 1 : 3)
    for (const id of ids) {
      await app.start("listener", { id, count: signals + 1 })
      for (let i = 0; i < signals; i++) await Promise.all([app.signal(id, i), awaitCall(`${id}/${i}`)])
    }
    await sleep(way === "program" ? restMillisAfter(signals) : 1_000)
    return medianOf(ids, async (id) => {
      await sleep(1_200)
      return timeUntilCall(`${id}/${signals}`, () => app.signal(id, signals))
    })
  },
  /** Ten callers start the jobs, while the first job holds the key. */
  fillQueue: async (count: number) => {
    await app.prepareQueue()
    gate = new Promise<void>((resolve) => (openGate = resolve))
    queuedIds = makeIds(count)
    const remaining = queuedIds.values()
    const startRemaining = async () => {
      for (const id of remaining) await app.start("queued", { id, count: 1 })
    }
    return (await time(() => Promise.all(Array.from({ length: 10 }, startRemaining)))) / count
  },
  /** Measures the first jobs, while the others still wait. */
  drainQueue: async (count: number) => {
    const target = calledAt.size + Math.min(count, queuedIds.length - 1)
    const millis = await time(async () => {
      openGate()
      while (calledAt.size < target) await sleep(5)
    })
    return millis / Math.min(count, queuedIds.length - 1)
  },
  /** The job whose rows `ratios.ts` copies. The pause lets a runner index it. */
  runOriginal: async () => {
    await app.run("calls", { id: "original", count: 1 })
    return sleep(2_500, 0)
  }
}

process.on("message", ([name, size]: Request) => void measurements[name](size).then((millis) => process.send?.(millis)))
process.on("disconnect", () => process.exit())
process.send?.("ready")
