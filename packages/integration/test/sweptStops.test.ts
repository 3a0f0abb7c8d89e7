/**
 * `everyFault` stops a `Program`, slows its services and refuses its requests. The rooms of a fake hotel judge.
 */
import { assert, describe, it } from "@effect/vitest"
import { Program } from "@toolscope/cluster"
import { Contract, Fanout, Tool } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import { Effect, Exit, Option, Schema } from "effect"
import { vi } from "vitest"

const Trip = Program.make("Trip", { input: Schema.String, success: Schema.Void })

interface Hotel {
  rooms: number
}

interface Variant {
  readonly undo?: (hotel: Hotel, value: Option.Option<unknown>) => Effect.Effect<unknown>
  readonly code?: (book: Effect.Effect<unknown, unknown>) => Effect.Effect<unknown, unknown>
  readonly invariant?: (hotel: Hotel, exit: Exit.Exit<unknown, unknown>, aftermath: Sweep.Aftermath) => boolean
}

const Look = Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.succeed("free") })

const sweep = (
  {
    undo = (hotel) => Effect.sync(() => (hotel.rooms = 0)),
    code = (book) => Fanout.atomic(Effect.all([book, Effect.sleep("1 day"), Fanout.call(Look)])),
    invariant = ({ rooms }, _, { isStopped, looseEnds }) => !isStopped || rooms === 0 || looseEnds.length > 0
  }: Variant,
  options: Sweep.FaultOptions = {}
) =>
  Sweep.everyFault(
    {
      setup: Effect.sync((): Hotel => ({ rooms: 0 })),
      start: (hotel) => {
        const Book = Tool.make("book", {
          contract: Contract.make({ effect: "additive", repeat: "natural" }),
          handler: () => Effect.sync(() => (hotel.rooms = 1)),
          compensate: ({ value }) => undo(hotel, value)
        })
        const inbox = { onPerson: () => Effect.void }
        const layer = Trip.layer(() => Effect.orDie(Effect.asVoid(code(Fanout.call(Book)))), { tools: [Book], inbox })
        return { program: Trip, input: "Rome", layer }
      },
      invariant
    },
    { traces: false, ...options }
  )

describe("a sweep that stops a Program", () => {
  it.effect("passes a correct undo, with a stop in each call and each wait", () =>
    Effect.gen(function* () {
      const stopped = new Set<string | undefined>()
      yield* sweep({
        invariant: ({ rooms }, _, { faults, isStopped, looseEnds }) => {
          if (isStopped) stopped.add(faults[0])
          return !isStopped || rooms === 0 || looseEnds.length > 0
        }
      })
      assert.sameMembers(
        [...stopped],
        ["during book", "after slow book", "before slow book", "during wait", "during look"].map(
          (place) => `Program.stop ${place} #1`
        )
      )
    })
  )

  it.effect("finds an undo that skips an unanswered write, and names its line", () =>
    Effect.gen(function* () {
      const undo: Variant["undo"] = (hotel, value) => Effect.sync(() => Option.isSome(value) && (hotel.rooms = 0))
      const { message, only } = yield* Effect.flip(sweep({ undo }))
      assert.deepStrictEqual(only, ["Program.stop after slow book #1"])
      assert.include(message, "the undo of `book` ran before the answer had come, so its value was None")
      assert.match(message, /the undo of `book` is at .*sweptStops\.test\.ts:\d+:\d+\n.*Option\.isSome\(value\)/)
    })
  )

  it.effect("finds an undo that does harm if its write has never acted", () => {
    const undo: Variant["undo"] = (hotel) => Effect.sync(() => hotel.rooms--)
    return Effect.map(Effect.flip(sweep({ undo }, { only: ["Program.stop before slow book #1"] })), ({ message }) =>
      assert.include(message, "although the write had never acted")
    )
  })

  it.effect("tells an invariant that demands success how to accept a stop", () => {
    const invariant: Variant["invariant"] = (_, exit) => Exit.isSuccess(exit)
    return Effect.map(Effect.flip(sweep({ invariant }, { only: ["Program.stop during wait #1"] })), ({ message }) =>
      assert.match(message, /check: the sweep has called Program\.stop.*isStopped/)
    )
  })
})

describe("a sweep that refuses a request of a Program", () => {
  const Pay = Tool.make("pay", {
    failure: Schema.Struct({ status: Schema.Int }),
    contract: Contract.request(),
    handler: Effect.fnUntraced(function* () {
      const { ok, status } = yield* Effect.promise(() => fetch("http://bank.test/pay", { method: "POST" }))
      if (!ok) return yield* Effect.fail({ status })
    })
  })
  const pay = Fanout.call(Pay, undefined, { final: true })
  const withFakeBank = <A, E>(effect: Effect.Effect<A, E>) =>
    Effect.acquireUseRelease(
      Effect.sync(() => vi.stubGlobal("fetch", () => Promise.resolve(new Response("paid")))),
      () => effect,
      () => Effect.sync(() => vi.unstubAllGlobals())
    )
  const invariant: Variant["invariant"] = ({ rooms }, _, { faults }) => rooms === 1 || !faults[0]?.startsWith("403")
  const only = ["403 for HTTP request of pay #1"]

  it.effect("finds an orDie outside its scope", () =>
    Effect.gen(function* () {
      const code: Variant["code"] = (book) => Fanout.atomic(Effect.andThen(book, pay))
      const error = yield* Effect.flip(sweep({ code, invariant }))
      assert.deepStrictEqual(error.only, only)
      assert.include(error.message, "Fanout.atomic(Effect.orDie(work))")
    }).pipe(withFakeBank)
  )

  it.effect.each([0, 1])("slows the answer to a client that times out, and retries %i times", (times) =>
    Effect.gen(function* () {
      const send = Effect.promise((signal) => fetch("http://bank.test/pay", { method: "POST", signal }))
      const handler = () =>
        send.pipe(Effect.timeout("10 seconds"), Effect.retry({ times }), Effect.asVoid, Effect.orDie)
      const code = () => Fanout.call(Tool.make("pay", { contract: Contract.request(), handler }))
      let payments = 0
      vi.stubGlobal("fetch", () => Promise.resolve(new Response(String(++payments))))
      const paysOnce = () => {
        const count = payments
        payments = 0
        return count <= 1
      }
      const report = yield* Effect.match(sweep({ code, invariant: paysOnce }), {
        onSuccess: ({ tried }) => tried.join(),
        onFailure: ({ message }) => message
      })
      assert.include(report, "slow answer of HTTP request of pay #1")
      assert.strictEqual(report.includes("Does its client retry?"), times > 0)
    }).pipe(withFakeBank)
  )

  it.effect("passes an orDie inside it", () => {
    const code: Variant["code"] = (book) => Fanout.atomic(Effect.orDie(Effect.andThen(book, pay)))
    return withFakeBank(sweep({ code, invariant }, { only }))
  })
})
