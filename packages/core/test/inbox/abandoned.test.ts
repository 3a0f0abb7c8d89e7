/** A job that has written outside any scope, and that nobody continues. */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import { pass, play } from "./support.ts"

type Job = Effect.Effect<unknown, unknown>

const contract = Contract.irreversible
const Pay = Tool.make("pay", { contract, handler: () => Effect.void })
const Mail = Tool.make("mail", { contract, approval: "always", approver: "reviewer", handler: () => Effect.void })
const Look = Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.sleep(100) })
const pay = Fanout.call(Pay)
const hang = Effect.never
const bug = Effect.die("bug")

/** A log whose worker has default options. */
const makeWorld = Effect.fnUntraced(function* (tools: ReadonlyArray<Tool.Any> = []) {
  const log = Log.memory()
  const alerts: Array<string> = []
  const onPerson = ({ kind, review, session, tool }: Inbox.Entry) =>
    Effect.sync(() => alerts.push(`${session} ${review ?? kind} ${tool}`))
  yield* Effect.forkChild(Inbox.work(log, tools as ReadonlyArray<typeof Pay>, { onPerson }))
  const leave = Effect.fnUntraced(function* (job: Job, seconds = 1) {
    const fiber = yield* Effect.forkChild(Session.run(job, { id: "s", log, onInterrupt: "handOver", drain: 0 }))
    yield* pass(seconds, 0.1)
    yield* Effect.forkChild(Fiber.interrupt(fiber))
  })
  const alertsAfter = (minutes: number) => Effect.as(pass(60 * minutes, 120), alerts)
  const listed = Effect.map(Inbox.list(log), ({ items }) => items.filter(({ review }) => review !== undefined))
  return { alertsAfter, leave, listed, log }
})

describe("a job that nobody continues", () => {
  it.effect("is listed with its last write, alerts once after ten minutes, and goes when it ends", () =>
    Effect.gen(function* () {
      const { alertsAfter, leave, listed, log } = yield* makeWorld()
      const job = Effect.andThen(pay, Fanout.call(Look))
      yield* leave(Effect.andThen(job, hang))
      assert.isEmpty(yield* alertsAfter(6))
      assert.deepInclude((yield* listed)[0], { tool: "pay", owner: "runtime", keeps: [] })
      assert.deepStrictEqual(yield* alertsAfter(14), ["s unfinished pay"])
      assert.isEmpty((yield* Inbox.list(log, { review: false })).items)
      yield* play(log, job)
      assert.isEmpty(yield* listed)
    })
  )

  it.effect("alerts once a probe has found the write that was cut off", () =>
    Effect.gen(function* () {
      const Slow = Tool.make("pay", { contract, handler: () => hang, probe: () => Effect.succeed(true) })
      const { alertsAfter, leave, log } = yield* makeWorld([Slow])
      yield* leave(Fanout.call(Slow))
      assert.deepStrictEqual(yield* alertsAfter(20), ["s unfinished pay"])
      assert.strictEqual(yield* Session.status(log, "s"), "open")
    })
  )

  it.effect("alerts ten minutes after the answer for which it had waited", () =>
    Effect.gen(function* () {
      const { alertsAfter, log } = yield* makeWorld()
      yield* play(log, Effect.andThen(pay, Fanout.call(Mail)))
      assert.isEmpty(yield* alertsAfter(20))
      yield* Session.answer(log, "s", (yield* Session.questions(log, "s"))[0]!.id, true, { by: "Ada" })
      assert.isEmpty(yield* alertsAfter(6))
      assert.deepStrictEqual(yield* alertsAfter(8), ["s unfinished pay"])
    })
  )

  it.effect("alerts only after its sleep has ended", () =>
    Effect.gen(function* () {
      const { alertsAfter, leave } = yield* makeWorld()
      yield* leave(Effect.andThen(pay, Effect.sleep("20 minutes")))
      assert.isEmpty(yield* alertsAfter(24))
      assert.deepStrictEqual(yield* alertsAfter(10), ["s unfinished pay"])
    })
  )
})

describe("a job that dies of a defect after a write", () => {
  it.effect("alerts once, however often it dies, until mended code continues it", () =>
    Effect.gen(function* () {
      const { alertsAfter, listed, log } = yield* makeWorld()
      yield* play(log, Effect.andThen(pay, bug))
      assert.isEmpty(yield* alertsAfter(6))
      yield* play(log, Effect.andThen(pay, bug))
      assert.deepStrictEqual(yield* alertsAfter(14), ["s unfinished pay"])
      yield* play(log, pay)
      assert.isEmpty(yield* listed)
    })
  )

  it.effect("alerts if it dies again after further reads, and ends when a person closes its entry", () =>
    Effect.gen(function* () {
      const { alertsAfter, listed, log } = yield* makeWorld()
      yield* play(log, Effect.andThen(pay, bug))
      yield* play(log, Effect.all([pay, Fanout.call(Look), bug]))
      assert.deepStrictEqual(yield* alertsAfter(20), ["s unfinished pay"])
      yield* Inbox.close(log, (yield* listed)[0]!.id, "kept")
      assert.deepStrictEqual([yield* Session.status(log, "s"), yield* listed], ["interrupted", []])
    })
  )
})

describe("nobody is alerted of a job that", () => {
  const step = Session.step("think", Effect.void, { success: Schema.Void })
  const stories: Record<string, (world: Effect.Success<ReturnType<typeof makeWorld>>) => Job> = {
    "has only read and made steps": ({ leave }) => leave(Effect.all([Fanout.call(Look), step, hang])),
    "has undone its write": ({ leave }) => {
      const Book = Tool.make("book", { contract, handler: () => Effect.void, compensate: () => Effect.void })
      const undone = Effect.ignore(Fanout.atomic(Effect.andThen(Fanout.call(Book), Effect.fail("full"))))
      return leave(Effect.andThen(undone, hang))
    },
    "has died without a write": ({ log }) => play(log, Effect.andThen(Fanout.call(Look), bug)),
    "has died, and undone its write": ({ log }) => {
      const Book = Tool.make("book", { contract, handler: () => Effect.void, compensate: () => Effect.void })
      return play(log, Fanout.atomic(Effect.andThen(Fanout.call(Book), bug)))
    },
    "has died, and is continued in time": ({ log }) =>
      Effect.all([play(log, Effect.andThen(pay, bug)), pass(240, 120), play(log, pay)]),
    "has succeeded": ({ log }) => play(log, pay),
    "has failed": ({ log }) => play(log, Effect.andThen(pay, Effect.fail("no"))),
    "was stopped": ({ log }) => Effect.raceFirst(Session.run(Effect.andThen(pay, hang), { id: "s", log }), pass(1)),
    "still runs": ({ log }) => Effect.forkChild(Session.run(Effect.andThen(pay, hang), { id: "s", log })),
    "waits for the approval of a job inside it": ({ log }) =>
      play(log, Effect.andThen(pay, Session.run(Fanout.call(Mail), { id: "inner", log })))
  }
  it.effect.each(Object.keys(stories))("%s", (story) =>
    Effect.gen(function* () {
      const world = yield* makeWorld()
      yield* stories[story]!(world)
      assert.deepStrictEqual([yield* world.alertsAfter(16), yield* world.listed], [[], []])
    })
  )
})

it.effect("the ticks after a write carry a mark only every five seconds", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    yield* play(log, Effect.andThen(pay, Effect.replicateEffect(Fanout.call(Look), 60)))
    const marks = JSON.stringify(yield* log.read("s")).match(/"op":"\w+","call":"scope"/g)
    assert.deepStrictEqual(
      marks?.map((mark) => mark.split('"')[3]),
      ["start", "start", "forget"]
    )
  })
)

describe("a second scope that shares the fee", () => {
  const parameters = Schema.Record(Schema.String, Schema.String)
  const Enrol = Tool.make("enrol", {
    parameters,
    contract: Contract.once(["member", "course"]),
    handler: () => Effect.void,
    compensate: () => Effect.void
  })
  it.effect.each([
    ["is not listed for another course", ["member", "year"], []],
    ["is listed if the fee is for nothing but the member", ["member"], ["doubled"]],
    ["is listed if a function hides what the fee is for", () => "fee", ["doubled"]]
  ] as const)("%s", ([, identity, expected]) =>
    Effect.gen(function* () {
      const { listed, log } = yield* makeWorld()
      const Fee = Tool.make("fee", { parameters, contract: Contract.once(identity), handler: () => Effect.void })
      const fee = Fanout.call(Fee, { card: "visa", member: "ada", year: "2027" }, { final: true })
      for (const course of ["chess", "rowing"])
        yield* play(log, Fanout.atomic(Effect.andThen(Fanout.call(Enrol, { member: "ada", course }), fee)), {
          id: course
        })
      assert.deepStrictEqual(
        (yield* listed).map(({ review }) => review),
        [...expected]
      )
    })
  )
})
