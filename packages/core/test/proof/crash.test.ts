/**
 * Ends a process at every boundary of its log: before a tick is stored, right after that, or because it hands its session over. Another process
 * then runs the same line again. The final report must agree with a ledger that only the tools write.
 */
import { assert, describe, it } from "@effect/vitest"
import {
  Attempt,
  Commit,
  Contract,
  Fanout,
  Log,
  Plan,
  Question,
  Questions,
  type Report,
  Session,
  Tool
} from "@toolscope/core"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import { wrapLog } from "../job/process.ts"
import { useVirtualTime } from "../../../../scripts/vitest/virtualClock.ts"

useVirtualTime()

interface Crash {
  /** The tick at which the process ends, counted from its start. */
  readonly at: number
  readonly how: "before it is stored" | "after it is stored" | "handed over"
}

/** The real effects of all tools, in all processes. */
class World {
  process = 0
  readonly ledger: Array<readonly [op: "act" | "undo", key: string]> = []

  count(op: "act" | "undo", key: string): number {
    return this.ledger.filter(([did, of]) => did === op && of === key).length
  }

  /** Does nothing after the process has ended. */
  write(op: "act" | "undo", key: string): Effect.Effect<void> {
    const { process } = this
    return Effect.sync(() => {
      if (process === this.process) this.ledger.push([op, key])
    })
  }
}

const programOf = (world: World) => {
  const undo = ({ key }: Contract.Done) => world.write("undo", key)
  const acts = Effect.flatMap(Attempt.current, ({ idempotencyKey }) => world.write("act", idempotencyKey))
  const atGate = Commit.run((key) => world.write("act", key))
  const ask = Question.ask({ prompt: "Which room?", schema: Schema.Number })
  const once = Contract.irreversible
  const keyed = Contract.make({ effect: "mutating", repeat: "keyed", compensate: undo })
  const marked = Contract.make({ effect: "mutating", commit: "marked", compensate: undo })
  const probed = Contract.make({
    effect: "mutating",
    landsWithin: 10,
    probe: ({ key }) => Effect.sync(() => world.count("act", key) > 0)
  })
  const settled = (of: Plan.Plan<unknown, unknown>) => Plan.settled(of)
  const inner = Fanout.run(Plan.all({ x: Plan.effect(atGate, marked), y: Plan.effect(ask, Contract.readOnly) }))
  const plan = Plan.all({
    once: settled(Plan.effect(acts, once)),
    keyed: settled(Plan.effect(acts, keyed)),
    probed: settled(Plan.effect(acts, probed)),
    asks: settled(Plan.effect(Effect.andThen(atGate, ask), marked)),
    inner: settled(Plan.effect(Effect.orDie(inner), Contract.make({ effect: "mutating", commit: "marked" }))),
    undone: settled(
      Plan.atomic(Plan.all({ a: Plan.effect(acts, keyed), b: Plan.effect(Effect.fail("no"), Contract.readOnly) }))
    )
  })
  const report = Effect.scoped(Effect.flatMap(Fanout.start(plan), (handle) => handle.report))
  return Effect.provide(Effect.all([report, report]), Questions.suspend)
}

/** Runs the program through the given crashes to its end. Returns its last result. */
const play = <A>(program: (world: World) => Effect.Effect<A, unknown>, world: World, crashes: ReadonlyArray<Crash>) =>
  Effect.gen(function* () {
    const memory = Log.memory()
    const left = [...crashes]
    let ticks = 0
    for (let processes = 0; processes < 30; processes++) {
      let hasEnded = false
      let appended = 0
      let die = () => {}
      const died = new Promise<undefined>((resolve) => {
        die = () => {
          resolve(undefined)
        }
      })
      const log: Log.Log = wrapLog(memory, (opened) => ({
        append: (tick) => {
          if (hasEnded) return
          const [crash] = left
          const isCrash = crash !== undefined && appended++ === crash.at
          if (!isCrash || crash.how !== "before it is stored") {
            opened.append(tick)
            ticks++
          }
          if (!isCrash) return
          left.shift()
          if (crash.how === "handed over") return running.interruptUnsafe()
          hasEnded = true
          world.process++
          die()
        },
        // nothing continues in a process that has ended
        flush: Effect.suspend(() => (hasEnded ? Effect.never : opened.flush))
      }))
      const run = Session.run(program(world), { id: "s", log, onInterrupt: "handOver", tools: [bookIn(world)] })
      const running = yield* Effect.forkDetach(run)
      const exit = yield* Effect.promise(() => Promise.race([Effect.runPromise(Fiber.await(running)), died]))
      if (exit === undefined) continue
      if (exit._tag === "Success") return { value: exit.value, ticks, left: left.length }
      for (const { id, state } of yield* Session.questions(memory, "s"))
        if (state === "open") yield* Effect.ignore(Session.answer(memory, "s", id, 1))
    }
    return yield* Effect.die(new Error(`does not end: ${JSON.stringify(crashes)}`))
  })

const bookIn = (world: World) =>
  Tool.make("book", {
    parameters: Schema.Struct({ after: Schema.DurationFromMillis }),
    contract: Contract.make({
      effect: "mutating",
      commit: "marked",
      compensate: ({ key, params }) =>
        Effect.delay(
          Duration.isDuration((params as { readonly after: unknown }).after) ? world.write("undo", key) : Effect.void,
          5
        )
    }),
    handler: ({ after }) =>
      Effect.delay(
        Commit.run((key) => world.write("act", key)),
        after
      )
  })

/** So many calls start in several instants: half of them wait, the others act. */
const largeOf = (world: World) => {
  const acts = Effect.flatMap(Attempt.current, ({ idempotencyKey }) => world.write("act", idempotencyKey))
  const one = (i: number) =>
    Plan.settled(
      i % 2 === 0 ? Plan.effect(acts, Contract.irreversible) : Plan.effect(Effect.sleep(5), Contract.readOnly)
    )
  const plan = Plan.all(Array.from({ length: 1_200 }, (_, i) => one(i)))
  const handle = Fanout.start(plan, { concurrency: 1_200 })
  return Effect.scoped(Effect.flatMap(handle, ({ report }) => Effect.map(report, (one) => [one])))
}

/** `fails` stops `calls`, whose own fan-out has booked something and is busy. */
const stoppedOf = (world: World, isDeeper = false) => {
  const Book = bookIn(world)
  const book = (millis: number) => Plan.call(Book, { after: Duration.millis(millis) })
  const look = Plan.effect(Effect.void, Contract.readOnly)
  const trip = Effect.orDie(Fanout.run(Plan.all({ look, hotel: book(0), flight: book(5), car: book(500) })))
  const contract = Contract.make({ effect: "mutating", commit: "marked", compensate: () => Effect.void })
  const around = Effect.orDie(Fanout.run(Plan.all({ trip: Plan.effect(trip, contract) })))
  const calls = Plan.effect<unknown, never, never>(isDeeper ? around : trip, contract)
  const fails = Plan.effect(Effect.delay(Effect.fail("no"), 20), Contract.readOnly)
  return Effect.asVoid(Fanout.run(Plan.settled(Plan.atomic(Plan.all({ calls, fails })))))
}

/** The deadline stops `calls` while its own fan-out undoes what it has booked. */
const undoingOf = (world: World) => {
  const Book = bookIn(world)
  const book = (millis: number) => Plan.call(Book, { after: Duration.millis(millis) })
  const fails = Plan.effect(Effect.delay(Effect.fail("no"), 12), Contract.readOnly)
  const trip = Fanout.run(Plan.settled(Plan.atomic(Plan.all({ hotel: book(0), flight: book(2), fails }))))
  const calls = Plan.effect(Effect.orDie(trip), Contract.make({ effect: "mutating", commit: "marked" }))
  return Effect.asVoid(Fanout.run(Plan.settled(Plan.deadline(calls, "15 millis"))))
}

/** Finds differences between the reports and the ledger. */
const judge = (world: World, reports: ReadonlyArray<Report.Report>): ReadonlyArray<string> =>
  reports
    .flatMap(({ calls, runId }) => calls.map((call) => ({ ...call, runId })))
    .flatMap(({ contract, effects, id, outcome, runId }) => {
      const wrong: Array<string> = []
      for (const { key, state } of effects) {
        const [acted, undone] = [world.count("act", key), world.count("undo", key)]
        if (state === "committed" && acted === 0) wrong.push(`${id}: ${key} is committed, and did not happen`)
        if (state === "compensated" && acted > 0 && undone === 0) wrong.push(`${id}: ${key} was not undone`)
        if (contract.effect !== "none" && contract.repeat === "never" && acted > 1)
          wrong.push(`${id}: ${key} happened twice`)
      }
      const own =
        effects.length === 0 ? world.ledger.filter(([op, key]) => op === "act" && key === `${runId}${id}#0`) : []
      if (own.length > 0) wrong.push(`${id} is ${outcome._tag}, acted, and does not say so`)
      return wrong
    })

describe("a program whose process ends at any boundary of its log", () => {
  it.live("ends in another process, repeats nothing that its contract forbids, and reports what happened", () =>
    Effect.gen(function* () {
      const world = new World()
      const whole = yield* play(programOf, world, [])
      assert.deepStrictEqual(judge(world, whole.value), [])
      assert.isAbove(whole.ticks, 20)
      const wrong: Array<string> = []
      let crashed = 0
      for (let at = 0; at < whole.ticks; at++)
        for (const how of ["before it is stored", "after it is stored"] as const) {
          const crashes: ReadonlyArray<Crash> = [
            { at, how },
            ...(at % 4 === 0 ? [{ at: 1 + (at % 3), how: "handed over" } as const] : [])
          ]
          const world = new World()
          const { left, value: reports } = yield* play(programOf, world, crashes)
          crashed += crashes.length - left
          wrong.push(...judge(world, reports).map((what) => `${JSON.stringify(crashes)} ${what}`))
        }
      assert.deepStrictEqual(wrong.slice(0, 8), [])
      assert.isAbove(crashed, whole.ticks)
    })
  )

  it.live("does so for more calls than start in one instant", () =>
    Effect.gen(function* () {
      const whole = yield* play(largeOf, new World(), [])
      assert.isAbove(whole.ticks, 3)
      const wrong: Array<string> = []
      for (let at = 0; at < 3; at++)
        for (const how of ["before it is stored", "after it is stored"] as const) {
          const world = new World()
          const { value: reports } = yield* play(largeOf, world, [{ at, how }])
          assert.lengthOf(reports[0]!.calls, 1_200)
          wrong.push(...judge(world, reports).map((what) => `${how}, ${at}: ${what}`))
        }
      assert.deepStrictEqual(wrong.slice(0, 8), [])
    })
  )

  it.live("leaves nothing in doubt when it hands its session over", () =>
    Effect.gen(function* () {
      const outcomesOf = (reports: ReadonlyArray<Report.Report>) =>
        reports.map(({ calls }) =>
          calls.map(({ effects, id, outcome }) => [id, outcome._tag, effects.map(({ state }) => state)])
        )
      const whole = yield* play(programOf, new World(), [])
      for (let at = 0; at < whole.ticks; at++) {
        const { value: reports } = yield* play(programOf, new World(), [
          { at, how: "handed over" },
          { at: at % 5, how: "handed over" }
        ])
        assert.deepStrictEqual(outcomesOf(reports), outcomesOf(whole.value), `handed over at tick ${at}`)
      }
    })
  )

  it.live.each([
    ["a failure beside it stops that call", stoppedOf],
    ["a handler of that fan-out has run it", (world: World) => stoppedOf(world, true)],
    ["that call is stopped during the undo", undoingOf]
  ] as const)("undoes what a fan-out inside a call has done, even if %s", ([, program]) =>
    Effect.gen(function* () {
      const whole = yield* play(program, new World(), [])
      const wrong: Array<string> = []
      for (let at = 0; at < whole.ticks; at++)
        for (const how of ["before it is stored", "after it is stored"] as const) {
          const world = new World()
          yield* play(program, world, [{ at, how }])
          const keys = new Set(world.ledger.map(([, key]) => key))
          for (const key of keys)
            if (world.ledger.findLast(([, of]) => of === key)![0] === "act") wrong.push(`${how}, ${at}: ${key} remains`)
        }
      assert.deepStrictEqual(wrong, [])
    })
  )
})
