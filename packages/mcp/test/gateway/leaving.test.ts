/**
 * A host that gets no answer keeps no `atomic`, even if that had succeeded while a loser was still draining.
 */
import { assert, describe, it } from "@effect/vitest"
import { Client, StreamableHTTPClientTransport } from "@modelcontextprotocol/client"
import { Contract, Tool } from "@toolscope/core"
import { Gateway } from "@toolscope/mcp"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { until } from "../support.ts"
import { connect, reportOf } from "./host.ts"

const plan = {
  firstSuccess: [
    { id: "room", atomic: { call: "book" } },
    { id: "other", call: "search" }
  ]
}

const hotel = () => {
  const state = { rooms: 0, isDraining: false }
  const drained = Deferred.makeUnsafe<void>()
  const Book = Tool.make("book", {
    contract: Contract.compensable({ compensate: () => Effect.sync(() => state.rooms--) }),
    handler: () => Effect.sync(() => ++state.rooms)
  })
  const drain = Effect.suspend(() => {
    state.isDraining = true
    return Deferred.await(drained)
  })
  const Search = Tool.make("search", {
    contract: Contract.readOnly,
    handler: () => Effect.onInterrupt(Effect.never, () => drain)
  })
  const booked = until(() => state.isDraining && state.rooms === 1)
  const endDrain = Effect.delay(Deferred.succeed(drained, undefined), 20)
  return { state, tools: [Book, Search], booked, endDrain }
}

type Connected = Effect.Success<ReturnType<typeof connect>>

describe("a booking", () => {
  const ways: { readonly [how: string]: (connected: Connected, request: AbortController) => Effect.Effect<unknown> } = {
    "the host cancels its request": (_, request) => Effect.sync(() => request.abort("no longer needed")),
    "the host closes the connection": ({ host }) => Effect.promise(() => host.close()),
    "the gateway cannot wait for the answer": ({ gateway }) => Effect.timeoutOption(gateway.stop("SIGTERM"), 1)
  }
  for (const [how, leave] of Object.entries(ways))
    it.live(`is undone if ${how}`, () =>
      Effect.gen(function* () {
        const { booked, endDrain, state, tools } = hotel()
        const connected = yield* connect(tools)
        const request = new AbortController()
        connected.host.callTool({ name: "fanout", arguments: { plan } }, undefined, request).catch(() => {})
        yield* booked
        yield* leave(connected, request)
        yield* endDrain
        yield* until(() => connected.gateway.running() === 0)
        assert.strictEqual(state.rooms, 0)
        assert.isTrue(connected.journal.events.some(({ type }) => type === "fanout.abandoned"))
      })
    )

  for (const mode of ["legacy", "auto"] as const)
    it.live(`is undone if a host over HTTP cancels its request (negotiation: ${mode})`, () =>
      Effect.gen(function* () {
        const { booked, endDrain, state, tools } = hotel()
        const gateway = yield* Gateway.serveHttp({ tools })
        const host = new Client({ name: "host", version: "1" }, { versionNegotiation: { mode } })
        const fetch = (to: string | URL, init?: RequestInit) => gateway.fetch(new Request(to, init))
        yield* Effect.promise(() =>
          host.connect(new StreamableHTTPClientTransport(new URL("http://127.0.0.1/"), { fetch }))
        )
        yield* Effect.addFinalizer(() => Effect.promise(() => host.close()))
        const request = new AbortController()
        host.callTool({ name: "fanout", arguments: { plan } }, { signal: request.signal }).catch(() => {})
        yield* booked
        request.abort()
        yield* until(() => state.rooms === 0)
        yield* endDrain
        assert.strictEqual(state.rooms, 0)
      })
    )

  for (const [revision, rooms] of [
    ["2025-06-18", 0],
    ["2025-11-25", 1]
  ] as const)
    it.live(`${rooms === 0 ? "is undone" : "waits for its host"} if a stream of ${revision} breaks`, () =>
      Effect.gen(function* () {
        const { booked, endDrain, state, tools } = hotel()
        const gateway = yield* Gateway.serveHttp({ tools })
        const host = new Client({ name: "host", version: "1" }, { supportedProtocolVersions: [revision] })
        const connection = new AbortController()
        const fetch = (to: string | URL, init?: RequestInit) =>
          gateway.fetch(new Request(to, { ...init, signal: connection.signal }))
        yield* Effect.promise(() =>
          host.connect(new StreamableHTTPClientTransport(new URL("http://127.0.0.1/"), { fetch }))
        )
        yield* Effect.addFinalizer(() => Effect.promise(() => host.close()))
        host.callTool({ name: "fanout", arguments: { plan } }).catch(() => {})
        yield* booked
        connection.abort()
        yield* endDrain
        yield* gateway.stop("the test has ended")
        assert.strictEqual(state.rooms, rooms)
      })
    )

  it.live("remains if the gateway stops and still answers", () =>
    Effect.gen(function* () {
      const { booked, endDrain, state, tools } = hotel()
      const { fanout, gateway } = yield* connect(tools)
      const answer = yield* Effect.forkScoped(fanout(plan))
      yield* booked
      yield* Effect.all([gateway.stop("SIGTERM"), endDrain], { concurrency: 2 })
      assert.strictEqual(reportOf(yield* Fiber.join(answer)).status, "succeeded")
      assert.strictEqual(state.rooms, 1)
    })
  )
})
