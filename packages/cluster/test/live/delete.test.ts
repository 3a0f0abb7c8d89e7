/**
 * Sessions that are deleted while the cluster still has a request to run them.
 */
import { Contract, Fanout, Plan, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { Program, Runner } from "../../src/index.ts"
import { follow } from "../../src/internal/follow.ts"
import * as Plans from "../../src/internal/plans.ts"
import { newFile } from "./files.ts"

const Trip = Program.make("Trip", { input: Schema.String })
const id = "trip"

/** A program that pays for its input, waits for `mayEnd`, and then runs one more plan. */
const tripOf = () => {
  const ledger: Array<string> = []
  const [hasPaid, mayEnd] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
  const note = (line: string) =>
    Effect.orDie(
      Fanout.run(
        Plan.effect(
          Effect.sync(() => void ledger.push(line)),
          Contract.irreversible
        )
      )
    )
  const program = (input: string) =>
    Effect.asVoid(Effect.all([note(`pay ${input}`), hasPaid.open, mayEnd.await, note(`confirm ${input}`)]))
  const runner = (file: string) =>
    Effect.provide(Layer.provideMerge(Trip.layer(program), Runner.sqlite(file, { drain: 0 })), { local: true })
  return { ledger, hasPaid, mayEnd, runner }
}

describe("a deleted session does not run again", () => {
  it.live("on the runner that owned it", () => {
    const { hasPaid, ledger, mayEnd, runner } = tripOf()
    return Effect.gen(function* () {
      const { log } = yield* Runner.Runner
      const waiting = yield* Effect.forkChild(Effect.flip(Trip.run(id, "old")))
      yield* Effect.all([hasPaid.await, log.remove(id), mayEnd.open])
      const { message, reason } = yield* Fiber.join(waiting)
      assert.deepStrictEqual(
        [reason._tag, message],
        ["Deleted", "session trip has no result: it was deleted. A new request would run it again from the top"]
      )
      assert.deepStrictEqual(ledger, ["pay old"])
      assert.isEmpty(yield* log.sessions)
    }).pipe(runner(":memory:"))
  })

  it.live("if somebody stops it afterwards", () => {
    const { hasPaid, runner } = tripOf()
    return Effect.gen(function* () {
      const { log } = yield* Runner.Runner
      const waiting = yield* Effect.forkChild(Effect.flip(Trip.run(id, "old")))
      yield* Effect.all([hasPaid.await, log.remove(id), Trip.stop(id)])
      assert.strictEqual((yield* Fiber.join(waiting)).reason._tag, "Deleted")
      assert.isEmpty(yield* log.sessions)
    }).pipe(runner(":memory:"))
  })

  it.live("if a client has just begun to follow it", () => {
    let payments = 0
    const [hasPaid, mayEnd] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
    const handler = () => Effect.asVoid(Effect.all([Effect.sync(() => payments++), hasPaid.open, mayEnd.await]))
    const pay = Tool.make("pay", { contract: Contract.irreversible, handler })
    const request = { document: { toolscope: 1, plan: { call: "pay", params: {} } }, approve: "never" } as const
    return Effect.gen(function* () {
      const { log } = yield* Runner.Runner
      yield* Effect.andThen(Plans.Plans.start(id, request), hasPaid.await)
      // the call is silent, so `follow` sends its request again after two seconds
      const [lines] = yield* Effect.all([follow(id, request), Effect.delay(log.remove(id), 1_500)], { concurrency: 2 })
      yield* Effect.andThen(mayEnd.open, Stream.runDrain(lines))
      // requests run in order, so this one ends after any that `follow` has sent
      yield* Plans.Plans.run(id, { document: { toolscope: 1, plan: { call: "unknown" } } }).pipe(Effect.flip)
      assert.strictEqual(payments, 1)
    }).pipe(Effect.provide(Layer.provideMerge(Plans.layer([pay]), Runner.sqlite(":memory:", { drain: 0 }))))
  })

  it.live("on the next runner, but a new request may reuse its id", () =>
    Effect.gen(function* () {
      const { hasPaid, ledger, mayEnd, runner } = tripOf()
      const file = yield* newFile
      yield* Effect.andThen(Trip.start(id, "old"), hasPaid.await).pipe(runner(file))
      yield* Effect.scoped(Effect.flatMap(SqliteLog.make(file), (log) => log.remove(id)))
      yield* mayEnd.open
      yield* Trip.run(id, "new").pipe(runner(file))
      assert.deepStrictEqual(ledger, ["pay old", "pay new", "confirm new"])
    })
  )
})
