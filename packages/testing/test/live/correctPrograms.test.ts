/**
 * One correct program for each kind of wait. Each holds a lock during its wait, and releases it in `finally`, so no sweep may blame it.
 */
import { afterAll, assert, describe, it } from "@effect/vitest"
import { Sweep } from "@toolscope/testing"
import { Effect, Exit } from "effect"
import { execFile } from "node:child_process"
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import { readFile } from "node:fs/promises"
import * as http from "node:http"
import * as http2 from "node:http2"
import * as net from "node:net"
import { Readable } from "node:stream"
import { buffer, text } from "node:stream/consumers"
import { scheduler, setInterval as ticks, setTimeout as sleep } from "node:timers/promises"
import { promisify } from "node:util"
import { Worker } from "node:worker_threads"
import * as zlib from "node:zlib"

const host = "127.0.0.1"
const portOf = async (server: net.Server): Promise<number> => {
  afterAll(() => void server.close())
  await once(server.listen(0, host), "listening")
  return (server.address() as net.AddressInfo).port
}
const answerSoon = (_: unknown, response: { end: () => void }) => void setTimeout(() => response.end(), 15)
const ports = {
  http: await portOf(http.createServer(answerSoon)),
  http2: await portOf(http2.createServer(answerSoon)),
  hangsUp: await portOf(net.createServer((socket) => socket.once("data", () => socket.end())))
}
const bytes = new Uint8Array(randomBytes(300_000))

type Wait = (signal: AbortSignal) => Promise<unknown>

const waits: Record<string, Wait> = {
  setTimeout: () => new Promise((resolve) => setTimeout(resolve, 5)),
  "an abortable sleep": (signal) => sleep(5, undefined, { signal }),
  setInterval: () =>
    new Promise((resolve) => {
      let left = 4
      const interval = setInterval(() => --left === 0 && resolve(clearInterval(interval)), 10)
    }),
  "a promised interval": async () => {
    let left = 4
    for await (const _ of ticks(10)) if (--left === 0) break
  },
  "a file": () => readFile(import.meta.filename),
  execFile: () => promisify(execFile)("printf", ["built"]),
  fetch: async () => (await fetch(`http://${host}:${ports.http}`)).text(),
  "node:http": () => new Promise((resolve) => http.get({ host, port: ports.http }, (answer) => resolve(text(answer)))),
  "HTTP/2": async () => {
    const session = http2.connect(`http://${host}:${ports.http2}`)
    await text(session.request())
    await new Promise<void>((resolve) => session.close(resolve))
  },
  "a socket that nobody reads": () => {
    const socket = net.connect(ports.hangsUp, host, () => socket.write("cancel"))
    return once(socket, "close")
  },
  zlib: () => promisify(zlib.gzip)(bytes).then((packed) => promisify(zlib.gunzip)(packed)),
  "a stream of zlib": () => buffer(Readable.from([bytes]).pipe(zlib.createDeflate())),
  CompressionStream: () => buffer(new Response(bytes).body!.pipeThrough(new CompressionStream("gzip"))),
  "node:crypto": () => promisify(randomBytes)(5_000_000),
  WebCrypto: async () => {
    const salt = await crypto.subtle.digest("SHA-256", bytes)
    const key = await crypto.subtle.importKey("raw", salt, "PBKDF2", false, ["deriveBits"])
    await crypto.subtle.deriveBits({ name: "PBKDF2", hash: "SHA-256", iterations: 20_000, salt }, key, 256)
  }
}

const sweep = (wait: Wait, isCorrect: boolean = true, only?: ReadonlyArray<string>) =>
  Sweep.everyRace(
    {
      setup: Effect.sync(() => ({ isLocked: false })),
      actors: (state) => ({
        user: Effect.tryPromise(async (signal) => {
          state.isLocked = true
          await wait(signal).finally(() => (state.isLocked = signal.aborted && !isCorrect))
        })
      }),
      invariant: ({ isLocked }, { user }, { interrupted }) =>
        !isLocked && (interrupted.length > 0 || Exit.isSuccess(user))
    },
    { steps: "own", ...(only && { only }) }
  )

describe.each(Object.entries(waits))("a lock around %s", (_, wait) => {
  it.effect("passes", () => sweep(wait))

  it.effect("passes under a timeout", () => {
    const actors = () => ({
      user: Effect.timeout(
        Effect.promise((signal) => wait(signal)),
        "5 seconds"
      )
    })
    return Sweep.everyRace(
      { setup: Effect.void, actors, invariant: (_, { user }) => Exit.isSuccess(user) },
      { only: [] }
    )
  })
})

it.effect("a lock that an abort leaks still fails", () =>
  Effect.map(Effect.flip(sweep(waits["setInterval"]!, false)), ({ message }) =>
    assert.notInclude(message, "cannot see")
  )
)

it.effect.each<Wait>([(signal) => sleep(5, undefined, { signal }), (signal) => scheduler.wait(5, { signal })])(
  "a promised timer never ends after its abort %#",
  (wait) =>
    Sweep.everyRace(
      {
        setup: Effect.sync(() => ({ isLate: false })),
        actors: (state) => {
          const send = Effect.tryPromise((signal) => wait(signal).then(() => (state.isLate ||= signal.aborted)))
          return { first: send, second: send }
        },
        invariant: ({ isLate }) => !isLate
      },
      { steps: "own" }
    )
)

it.effect("a heartbeat that an interruption leaks still fails", () =>
  Sweep.everyRace({
    setup: Effect.acquireRelease(
      Effect.sync(() => new Set<NodeJS.Timeout>()),
      (all) => Effect.sync(() => all.forEach(clearInterval))
    ),
    actors: (beats) => ({
      user: Effect.gen(function* () {
        const beat = setInterval(() => {}, 5)
        beats.add(beat)
        yield* Effect.sleep(20)
        clearInterval(beat)
        beats.delete(beat)
      })
    }),
    invariant: (beats) => beats.size === 0
  }).pipe(
    Effect.flip,
    Effect.map(({ reason }) => assert.strictEqual(reason._tag, "InvariantFailed"))
  )
)

it.effect("the report says that it cannot see a worker thread", () =>
  Effect.map(
    Effect.flip(sweep(() => once(new Worker("setTimeout(() => {}, 300)", { eval: true }), "exit"))),
    ({ message }) => assert.include(message, "work that the sweep cannot see")
  )
)

it.effect("a slow process that ignores its abort fails, and the report says that it still ran", () =>
  Effect.map(
    Effect.flip(sweep(() => promisify(execFile)("sleep", ["2"]), true, ["interrupt user at wait #1"])),
    ({ message }) => assert.include(message, "was still running")
  )
)
