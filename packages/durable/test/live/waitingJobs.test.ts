/** Two logs on one file stand for two processes: one runs a job, and the other stops or answers it. */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as TestClock from "effect/testing/TestClock"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { SqliteLog } from "../../src/index.ts"

const openShop = Effect.gen(function* () {
  const folder = mkdtempSync(join(tmpdir(), "waiting-"))
  yield* Effect.addFinalizer(() => Effect.sync(() => rmSync(folder, { recursive: true })))
  const openLog = Effect.map(Layer.build(SqliteLog.layer(join(folder, "log.db"))), Context.get(Log.Current))
  const [log, otherLog] = [yield* openLog, yield* openLog]
  const ledger: Array<string> = []
  const isBooked = Latch.makeUnsafe()
  const note = (entry: string) => () => Effect.sync(() => void ledger.push(entry))
  const contract = Contract.request()
  const handler = () => Effect.asVoid(Effect.andThen(note("booked")(), isBooked.open))
  const book = Fanout.call(Tool.make("book", { contract, handler, compensate: note("released") }))
  const Pay = Tool.make("pay", { contract, handler: note("paid") })
  const Approve = Tool.make("approve", { contract, approval: "always", handler: note("approved") })
  const job = <A, E>(id: string, code: Effect.Effect<A, E>) =>
    Effect.provideService(Session.resumable(code, id), Log.Current, log)
  const pay = Fanout.call(Pay, {}, { final: true })
  return { otherLog, ledger, isBooked, book, pay, approve: Fanout.call(Approve, {}, { final: true }), job }
})

const read = Fanout.call(Tool.make("read", { contract: Contract.readOnly, handler: () => Effect.sleep(100) }))

const delays: Record<string, Effect.Effect<unknown, unknown>> = {
  "makes many short calls": Effect.repeat(read, { times: 100 }),
  "sleeps for a moment": Effect.sleep(1_500)
}

for (const [name, delay] of Object.entries(delays))
  it.live(`a stop reaches a job that ${name} in another process`, () =>
    Effect.gen(function* () {
      const { book, isBooked, job, ledger, otherLog, pay } = yield* openShop
      const trip = yield* Effect.forkChild(job("trip", Fanout.atomic(Effect.all([book, delay, pay]))))
      yield* isBooked.await
      assert.isTrue(yield* Session.stop(otherLog, "trip"))
      assert.propertyVal(yield* Effect.flip(Fiber.join(trip)), "_tag", "Stopped")
      assert.deepStrictEqual(ledger, ["booked", "released"])
    })
  )

it.live("a stop reports false if the job finishes in another process without having seen it", () =>
  Effect.gen(function* () {
    const { book, isBooked, job, ledger, otherLog, pay } = yield* openShop
    yield* Effect.forkChild(job("trip", Fanout.atomic(Effect.all([book, read, pay]))))
    yield* isBooked.await
    const isStopped = yield* Session.stop(otherLog, "trip")
    assert.deepStrictEqual(ledger, ["booked", isStopped ? "released" : "paid"])
  })
)

it.live("the index lists the job around a nested job after an answer or a stop, until it has run", () =>
  Effect.gen(function* () {
    const { approve, book, job, ledger, otherLog } = yield* openShop
    const trip = (id: string) =>
      job(id, Effect.timeout(job(`${id} inner`, Fanout.atomic(Effect.andThen(book, approve))), "1 hour"))
    yield* Effect.all([Effect.flip(trip("answered")), Effect.flip(trip("stopped")), Effect.flip(trip("patient"))])
    const listDueSoon = Effect.gen(function* () {
      yield* TestClock.setTime(Date.now() + 60_000)
      return (yield* Session.due(otherLog)).toSorted()
    }).pipe(Effect.provide(TestClock.layer()))
    assert.deepStrictEqual(yield* listDueSoon, [])

    for (const { id } of yield* Session.questions(otherLog, "answered inner"))
      yield* Session.answer(otherLog, "answered inner", id, true)
    assert.isTrue(yield* Session.stop(otherLog, "stopped"))
    assert.deepStrictEqual(yield* listDueSoon, ["answered", "stopped"])

    yield* trip("answered")
    assert.propertyVal(yield* Effect.flip(trip("stopped")), "_tag", "Stopped")
    assert.deepStrictEqual([yield* listDueSoon, ledger.slice(3)], [[], ["approved", "released"]])
  })
)
