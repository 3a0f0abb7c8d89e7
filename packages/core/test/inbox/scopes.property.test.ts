/**
 * Every write of an atomic scope is kept, undone, or in the inbox. Random requests for one trip leave, die and run again,
 * while an operator closes entries. Only the ledgers of the services judge.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Logger from "effect/Logger"
import * as Random from "effect/Random"
import { dyingAfter, listAll, makeShop } from "./checkout.ts"
import { pass } from "./support.ts"

const seeds = Number(process.env["TOOLSCOPE_SEEDS"] ?? 80)

const oneOf = <const A>(...all: ReadonlyArray<A>) =>
  Effect.map(Random.next, (chance) => all[Math.floor(chance * all.length)]!)

const playStory = Effect.gen(function* () {
  const log = Log.memory()
  const booking = yield* oneOf(
    Contract.once(["trip"]),
    Contract.make({ effect: "additive" }),
    Contract.make({ effect: "additive", repeat: "keyed" })
  )
  const {
    checkout,
    payments,
    rooms,
    tools: inner
  } = makeShop({ booking, isDeclined: yield* oneOf(false, false, true) })
  const Whole = Tool.composite("checkout", { tools: inner, handler: () => Effect.orDie(checkout()) })
  const tools = [...inner, Whole]
  const job = yield* oneOf<Effect.Effect<unknown, unknown>>(checkout(), checkout(Effect.sleep(100)), Fanout.call(Whole))
  const story: Array<string> = [JSON.stringify(Contract.toData(booking))]
  const accepted = new Set<string>()
  const ended = new Map<string, number>()

  const request = Effect.gen(function* () {
    const id = yield* oneOf("a", "a", "b")
    const fate = yield* oneOf("ends", "stop", "handOver", "handOver", "dies", "dies", "dies")
    const moment = yield* Random.nextIntBetween(1, 8)
    story.push(`${id} ${fate} ${moment}`)
    const own = fate === "dies" ? dyingAfter(moment, log) : log
    const run = Session.run(job, {
      id,
      log: own,
      tools,
      drain: yield* oneOf(0, 500),
      onInterrupt: fate === "stop" ? "stop" : "handOver"
    })
    yield* Effect.exit(fate === "ends" || fate === "dies" ? run : Effect.timeout(run, moment * 45))
  })

  const operate = Effect.gen(function* () {
    for (const { id, keeps, key, kind, review, session } of yield* listAll(log)) {
      if (kind === "undo") continue
      const truth = rooms.has(key!) || payments.has(key!) ? "happened" : "notHappened"
      const as = review === undefined ? truth : yield* oneOf("notHappened", "notHappened", "kept")
      const isClosed = yield* Effect.isSuccess(Inbox.close(log, id, as))
      story.push(`${kind} of ${session} as ${as}: ${isClosed}`)
      if (!isClosed || review === undefined) continue
      ended.set(session, (yield* log.read(session)).length)
      if (as === "kept") for (const write of keeps!) accepted.add(write.key)
    }
  })

  for (let round = 0; round < 4; round++) {
    const actors = yield* oneOf([request], [request], [operate], [operate, request], [request, operate])
    const acting = yield* Effect.forkChild(Effect.all(round === 0 ? [request] : actors, { concurrency: 2 }))
    while (acting.pollUnsafe() === undefined) yield* pass(5, 5)
    yield* Fiber.join(acting)
    yield* Effect.raceFirst(Inbox.work(log, tools), pass(3))
    yield* pass(30, 30)

    const entries = yield* listAll(log)
    const listed = new Set(entries.flatMap(({ keeps = [], key }) => [key, ...keeps.map((write) => write.key)]))
    const unlisted = [...rooms].filter((key) => !listed.has(key) && !accepted.has(key))
    assert.isAtMost(unlisted.length, payments.size, `a room is unpaid and unlisted: ${story.join("; ")}`)
    assert.isAtMost(payments.size, Math.min(1, rooms.size), `a payment has no room: ${story.join("; ")}`)
    for (const [session, ticks] of ended) assert.lengthOf(yield* log.read(session), ticks, "an ended job has continued")
  }
})

it.effect.each(Array.from({ length: seeds }, (_, seed) => seed))(
  "no room is unpaid and unlisted, with seed %i",
  (seed) => playStory.pipe(Random.withSeed(seed), Effect.provide(Logger.layer([])))
)
