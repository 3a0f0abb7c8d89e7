/**
 * Sweeps of programs that wait for real timers, files, servers and processes.
 */
import { assert, describe, it } from "@effect/vitest"
import { Sweep } from "@toolscope/testing"
import { Effect, Exit, Semaphore } from "effect"
import { SingleShotGen } from "effect/Utils"
import { execFile } from "node:child_process"
import { pbkdf2 } from "node:crypto"
import { once } from "node:events"
import * as fs from "node:fs"
import { readFile, rename, writeFile } from "node:fs/promises"
import { createServer, get, type RequestListener } from "node:http"
import { type AddressInfo, Socket } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { setTimeout as sleep } from "node:timers/promises"
import { promisify } from "node:util"
import { Worker } from "node:worker_threads"
import { finds } from "../race/support.ts"

const own = { steps: "own", slowBy: 100 } as const

const file = Effect.acquireRelease(
  Effect.sync(() => join(fs.mkdtempSync(join(tmpdir(), "race-")), "note")),
  (path) => Effect.sync(() => fs.rmSync(join(path, ".."), { recursive: true }))
).pipe(Effect.tap((path) => Effect.sync(() => fs.writeFileSync(path, "old"))))

const serve = (listener: RequestListener) =>
  Effect.acquireRelease(
    Effect.promise(async () => {
      const server = createServer(listener)
      await once(server.listen(0, "127.0.0.1"), "listening")
      return server
    }),
    (server) => Effect.sync(() => server.close().closeAllConnections())
  ).pipe(Effect.map((server) => `http://127.0.0.1:${(server.address() as AddressInfo).port}`))

const clients = {
  fetch: async (url: string, signal: AbortSignal) => (await fetch(url, { signal })).text(),
  "node:http": (url: string, signal: AbortSignal) =>
    new Promise<string>((resolve, reject) =>
      get(url, { signal }, (answer) => resolve(text(answer))).on("error", reject)
    )
}

const allSucceed = (
  _: unknown,
  exits: Record<string, Exit.Exit<unknown, unknown>>,
  run: { interrupted: ReadonlyArray<string> }
) => Object.entries(exits).every(([name, exit]) => Exit.isSuccess(exit) || run.interrupted.includes(name))

describe.each(Object.entries(clients))("everyRace, with %s,", (_, send) => {
  const ask = (url: string) => Effect.promise((signal) => send(url, signal))

  it.effect("lets the requests of one instant meet in the server", () =>
    Effect.suspend(() => {
      let [open, most] = [0, 0]
      const setup = serve((_, response) => {
        most = Math.max(most, ++open)
        setTimeout(() => response.end(String(open--)), 300)
      })
      const actors = (url: string) => ({ first: Effect.delay(ask(url), 5), second: Effect.delay(ask(url), 5) })
      return Sweep.everyRace({ setup, actors, invariant: () => most === 2 }, { only: [] })
    })
  )

  it.effect("finds a slow answer that overwrites a newer one", () =>
    finds(/^slow answer to request #1 of first$/, (isFixed, options) =>
      Sweep.everyRace(
        {
          setup: Effect.gen(function* () {
            const state = { stored: 0, shown: 0 }
            return { state, url: yield* serve((_, response) => response.end(String(++state.stored))) }
          }),
          actors: ({ state, url }) => {
            const save = Effect.map(
              ask(url),
              (version) => (state.shown = Math.max(isFixed ? state.shown : 0, Number(version)))
            )
            return { first: save, second: Effect.delay(save, 10) }
          },
          invariant: ({ state }, _, { interrupted }) => interrupted.length > 0 || state.shown === state.stored
        },
        { ...own, ...options }
      )
    )
  )

  it.effect("holds the clock, so that no timeout overtakes a request", () =>
    Sweep.everyRace(
      {
        setup: serve((_, response) => void setTimeout(() => response.end(), 30)),
        actors: (url) => ({ one: Effect.timeout(ask(url), 500) }),
        invariant: allSucceed
      },
      own
    )
  )

  it.effect("judges when a slow request has landed, although its client has aborted it", () =>
    Effect.suspend(() => {
      let arrived = 0
      return Sweep.everyRace(
        {
          setup: serve((_, response) => response.end(String(++arrived))),
          actors: (url) => ({ one: Effect.timeout(ask(url), 50) }),
          // the plain run has sent the first
          invariant: (_, { one }) => Exit.isFailure(one) && arrived === 2
        },
        { ...own, only: ["slow request #1 of one"] }
      )
    })
  )
})

describe("everyRace finds", () => {
  it.effect.each([
    ["promises", /^slow filling/, (path: string) => writeFile(path, "new")],
    ["callbacks", /^slow filling/, (path: string) => promisify(fs.writeFile)(path, "new")]
  ] as const)("a reader of the file that writeFile has emptied %#", ([, change, write]) =>
    finds(change, (isFixed, options) =>
      Sweep.everyRace(
        {
          setup: file,
          actors: (path) => ({
            writer: Effect.promise(() =>
              isFixed ? write(`${path}.new`).then(() => rename(`${path}.new`, path)) : write(path)
            ),
            reader: Effect.delay(
              Effect.promise(() => readFile(path, "utf8")),
              10
            )
          }),
          invariant: (_, { reader }) => Exit.isFailure(reader) || reader.value !== ""
        },
        { ...own, ...options }
      )
    )
  )

  it.effect("a timeout that a slow readFile with a callback misses", () =>
    finds(/^slow result/, (isFixed, options) =>
      Sweep.everyRace(
        {
          setup: file,
          actors: (path) => ({
            reader: Effect.timeout(
              Effect.promise(() => promisify(fs.readFile)(path)),
              isFixed ? "1 hour" : 20
            )
          }),
          invariant: allSucceed
        },
        { ...own, ...options }
      )
    )
  )

  it.effect.each([
    [/^slow timer/, (): Promise<unknown> => sleep(2)],
    [/^slow result of child process/, (): Promise<unknown> => promisify(execFile)("true")]
  ] as const)("a lost update around a real wait %#", ([change, wait]) =>
    finds(change, (isFixed, options) =>
      Sweep.everyRace(
        {
          setup: Effect.sync(() => ({ count: 0, lock: Semaphore.makeUnsafe(isFixed ? 1 : 2) })),
          actors: (state) => {
            const add = state.lock.withPermit(
              Effect.promise(async () => {
                const { count } = state
                await wait()
                state.count = count + 1
              })
            )
            return { first: add, second: Effect.delay(add, "5 seconds") }
          },
          invariant: ({ count }, _, { interrupted }) => interrupted.length > 0 || count === 2
        },
        { steps: "own", slowBy: "6 seconds", ...options }
      )
    )
  )
})

describe("everyRace raises no alarm at", () => {
  it.effect("a real deadline around a sleep", () => {
    const deadline = Effect.promise((signal) => sleep(500, undefined, { signal }))
    const one = Effect.raceFirst(Effect.sleep(10), Effect.andThen(deadline, Effect.fail("late")))
    return Sweep.everyRace({ setup: Effect.void, actors: () => ({ one }), invariant: allSucceed }, own)
  })

  it.effect("a loop on real timers that waits for a sleeper", () =>
    Sweep.everyRace(
      {
        setup: Effect.sync(() => ({ isReady: false })),
        actors: (state) => ({
          worker: Effect.map(Effect.sleep(10), () => (state.isReady = true)),
          poller: Effect.promise(async () => {
            while (!state.isReady) await sleep(4)
          })
        }),
        invariant: allSucceed
      },
      { only: ["slow sleep #1 of worker, by a minute"] }
    )
  )

  it.effect("a timeout around a worker thread, if it is given patience", () => {
    const work = Effect.promise(() => once(new Worker("setTimeout(() => {}, 200)", { eval: true }), "exit"))
    const actors = () => ({ one: Effect.timeout(work, "1 minute") })
    return Sweep.everyRace({ setup: Effect.void, actors, invariant: allSucceed }, { only: [], patience: 60_000 })
  })

  it.effect("a timeout around the hash of a password", () => {
    const one = Effect.timeout(
      Effect.promise(() => promisify(pbkdf2)("a", "b", 400_000, 32, "sha512")),
      "10 seconds"
    )
    return Sweep.everyRace({ setup: Effect.void, actors: () => ({ one }), invariant: allSucceed }, { only: [] })
  })
})

it.effect("overlapping sweeps restore all that they wrap, also after a failure", () =>
  Effect.gen(function* () {
    const prototypes = [Socket.prototype, SingleShotGen.prototype, Reflect.getPrototypeOf(Effect.sync(() => 1))]
    const look = () => [
      fetch,
      writeFile,
      { ...fs.promises },
      prototypes.map((one) => Object.getOwnPropertyDescriptors(one))
    ]
    const before = look()
    const actors = (path: string) => ({ one: Effect.promise(() => writeFile(path, "new")) })
    const sweep = (holds: boolean) => Sweep.everyRace({ setup: file, actors, invariant: () => holds })
    const [, { summary }] = yield* Effect.all([Effect.flip(sweep(false)), sweep(true)], { concurrency: 2 })
    assert.include(summary, "tried: 6 delays")
    assert.deepStrictEqual(look(), before)
  })
)

describe("everyStep", () => {
  const query = (millis: number) => Effect.promise(() => sleep(millis))

  it.effect("wakes a sleep that follows a promise", () =>
    Sweep.everyStep(Effect.andThen(query(20), Effect.sleep(1)), Exit.isSuccess, { only: 0 })
  )

  it.effect("lets no timeout overtake the next promise", () =>
    Sweep.everyStep(Effect.andThen(query(500), Effect.timeout(query(20), "5 seconds")), Exit.isSuccess, {
      only: 0,
      patience: 10_000
    })
  )
})
