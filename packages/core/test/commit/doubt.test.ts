/**
 * Effects in doubt: when an effect is unknown, which probe is called, and what a probe and an undo receive.
 */
import { assert, describe, it } from "@effect/vitest"
import { CallError, Commit, Contract, Fanout, Plan, Tool } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { TestClock } from "effect/testing"
import { freezable } from "../away.ts"
import { compensable, marked, type Run, runOf, shown, World } from "./support.ts"

const ran = <A, E>(plan: Plan.Plan<A, E>, options?: Fanout.Options) =>
  Effect.gen(function* () {
    const fiber = yield* Effect.forkChild(runOf(plan, options))
    yield* TestClock.adjust("1 minute")
    return yield* Fiber.join(fiber)
  })

const failsAt = (millis: number) => Plan.effect(Effect.delay(Effect.fail("bad"), millis), Contract.readOnly)
const acting = (fields: Partial<Contract.Acting>) => Contract.make({ effect: "additive", commit: "marked", ...fields })
/** Calls a tool that has this handler and parameters. */
const callWith = (contract: Contract.Contract, handler: Effect.Effect<unknown, unknown>) =>
  Plan.call(
    Tool.make("book", {
      parameters: Schema.Struct({ room: Schema.Number }),
      success: Schema.Unknown,
      failure: Schema.Unknown,
      contract,
      handler: () => handler
    }),
    { room: 7 }
  )
const reasonOf = ({ report }: Run) => {
  const { outcome } = report.calls[0]!
  const error = "error" in outcome ? outcome.error : undefined
  return CallError.isCallError(error) ? error.reason : error
}

describe("a contract whose failures mean that nothing happened", () => {
  const saysNothing = acting({ failure: "nothing" })
  const comesTo = (end: Effect.Effect<unknown, unknown>) =>
    Effect.map(ran(Plan.effect(Commit.run(end), saysNothing)), ({ report }) => shown(report, "/"))

  it.effect("rules out an effect after a typed error, but not after a defect, an interruption or an empty cause", () =>
    Effect.gen(function* () {
      assert.strictEqual(yield* comesTo(Effect.fail("no")), "Failed")
      assert.strictEqual(yield* comesTo(Effect.die("bug")), "Unknown unknown")
      assert.strictEqual(yield* comesTo(Effect.interrupt), "Unknown unknown")
      assert.strictEqual(yield* comesTo(Effect.failCause(Cause.empty)), "Unknown unknown")
    })
  )

  it.effect("does not rule out an effect if anything else failed beside the typed error", () =>
    Effect.gen(function* () {
      const fail = Cause.makeFailReason("no")
      const die = Cause.makeDieReason("bug")
      for (const reasons of [
        [fail, die],
        [die, fail],
        [fail, fail]
      ]) {
        assert.strictEqual(yield* comesTo(Effect.failCause(Cause.fromReasons(reasons))), "Failed unknown")
      }
    })
  )
})

describe("a probe", () => {
  it.effect("receives the key and the parameters, but no value", () =>
    Effect.gen(function* () {
      for (const whose of ["the commit", "the contract"]) {
        const told: Array<Contract.Done> = []
        const probe = (done: Contract.Done) => Effect.sync(() => told.push(done) > 0)
        const ofCommit = whose === "the commit" ? { probe } : {}
        const handler = Effect.andThen(Commit.run(Effect.void), Commit.run(Effect.fail("no"), ofCommit))
        yield* ran(callWith(acting(whose === "the contract" ? { probe } : {}), handler))
        assert.deepStrictEqual(told, [
          { key: "r/#1", requestId: Commit.requestIdOf("r/#1"), params: { room: 7 }, value: Option.none() }
        ])
      }
    })
  )

  it.effect("that a commit declares is used instead of the one in the contract", () =>
    Effect.gen(function* () {
      const contract = acting({ probe: () => Effect.succeed(true) })
      const run = yield* ran(
        Plan.effect(Commit.run(Effect.fail("no"), { probe: () => Effect.succeed(false) }), contract)
      )
      assert.strictEqual(shown(run.report, "/"), "Failed")
    })
  )

  it.effect("leaves the effect unknown if it throws", () =>
    Effect.gen(function* () {
      const probe = () => {
        throw new Error("bug")
      }
      const run = yield* ran(Plan.effect(Commit.run(Effect.fail("no"), { probe }), marked))
      assert.strictEqual(shown(run.report, "/"), "Failed unknown")
    })
  )

  it.effect("does not run if we already know whether the effect happened", () =>
    Effect.gen(function* () {
      let asked = 0
      const probe = () => Effect.succeed(++asked > 0)
      const contract = acting({ failure: "nothing", probe })
      yield* ran(Plan.effect(Commit.run(Effect.void), contract))
      yield* ran(Plan.effect(Commit.run(Effect.fail("no")), contract))
      assert.strictEqual(asked, 0)
    })
  )
})

describe("an effect with its own timeout", () => {
  const bounded = (effect: Effect.Effect<unknown, unknown>) =>
    ran(Plan.effect(Commit.run(effect, { timeout: "10 millis" }), marked))

  it.effect("keeps its own result if it ends in time, even if it interrupts itself", () =>
    Effect.gen(function* () {
      const succeeds = yield* bounded(Effect.as(Effect.sleep(9), "done"))
      assert.strictEqual(shown(succeeds.report, "/"), "Succeeded committed used")
      assert.deepInclude(succeeds.report.calls[0]!.outcome, { value: "done" })
      const fails = yield* bounded(Effect.fail("no"))
      assert.strictEqual(reasonOf(fails), "no")
      const interrupted = yield* bounded(Effect.interrupt)
      assert.deepInclude(reasonOf(interrupted), { _tag: "Interrupted" })
    })
  )

  it.effect("is interrupted at the timeout, and awaited until it has cleaned up", () =>
    Effect.gen(function* () {
      let cleaned = false
      const slow = Effect.ensuring(
        Effect.never,
        Effect.andThen(
          Effect.sleep(20),
          Effect.sync(() => {
            cleaned = true
          })
        )
      )
      const run = yield* bounded(slow)
      assert.isTrue(cleaned)
      assert.strictEqual(shown(run.report, "/"), "Unknown unknown")
      assert.deepInclude(reasonOf(run), { _tag: "TimedOut", millis: 10 })
      const { settledAt, startedAt } = run.report.calls[0]!
      assert.strictEqual(settledAt - startedAt!, 30)
    })
  )

  it.effect("does not count the time in which the process is frozen", () =>
    Effect.gen(function* () {
      const { clock, freeze } = yield* freezable
      const answer = yield* Deferred.make<string>()
      const plan = Plan.effect(Commit.run(Deferred.await(answer), { timeout: "2 seconds" }), marked)
      const fiber = yield* Effect.forkChild(Effect.provideService(runOf(plan), Clock.Clock, clock))
      yield* TestClock.adjust("1 second")
      yield* freeze(9_000)
      yield* TestClock.adjust("500 millis")
      yield* Deferred.succeed(answer, "done")
      yield* TestClock.adjust(0)
      assert.strictEqual(shown((yield* Fiber.join(fiber)).report, "/"), "Succeeded committed used")
    })
  )

  it.effect("reports its own error or defect if it fails after the interruption", () =>
    Effect.gen(function* () {
      const fails = yield* bounded(Effect.uninterruptible(Effect.delay(Effect.fail("full"), 20)))
      assert.strictEqual(reasonOf(fails), "full")
      assert.strictEqual(shown(fails.report, "/"), "Failed unknown")
      const dies = yield* bounded(Effect.ensuring(Effect.never, Effect.die("bug")))
      assert.deepInclude(reasonOf(dies), { _tag: "Defect", defect: "bug" })
      assert.strictEqual(shown(dies.report, "/"), "Unknown unknown")
    })
  )

  it.effect("is committed if it happens in the instant of the timeout", () =>
    Effect.gen(function* () {
      const waits = [Effect.sleep(10), Effect.andThen(Effect.sleep(5), Effect.sleep(5))]
      for (const [i, wait] of waits.entries()) {
        for (let steps = 0; steps < 12; steps++) {
          const happened: Array<string> = []
          const yields = Effect.forEach(Array.from({ length: steps }), () => Effect.yieldNow)
          const effect = Effect.andThen(
            Effect.andThen(wait, yields),
            Effect.sync(() => happened.push("done"))
          )
          const { report } = yield* bounded(effect)
          const expected = happened.length > 0 ? "Succeeded committed used" : "Unknown unknown"
          assert.strictEqual(shown(report, "/"), expected, `the ${i + 1}. kind, after ${steps} further steps`)
        }
      }
    })
  )
})

describe("a commit whose function throws", () => {
  it.effect("has passed the gate, so that its effect is unknown", () =>
    Effect.gen(function* () {
      const run = yield* ran(
        Plan.effect(
          Commit.run((): Effect.Effect<void> => {
            throw new Error("bug")
          }),
          marked
        )
      )
      assert.strictEqual(shown(run.report, "/"), "Unknown unknown")
      const reason = reasonOf(run)
      assert(reason instanceof CallError.Defect && reason.defect instanceof Error)
      assert.strictEqual(reason.defect.message, "bug")
    })
  )
})

describe("the undo of an effect", () => {
  /** Returns the undos that ran, for a commit with these options under this contract. */
  const undone = (
    contract: (undo: (by: string) => Contract.Compensate) => Contract.Contract,
    optionsOf: (undo: (by: string) => Contract.Compensate) => Commit.Options<unknown>,
    effect: Effect.Effect<unknown, unknown> = Effect.succeed("done")
  ) =>
    Effect.gen(function* () {
      const told: Array<unknown> = []
      const undo = (by: string) => (done: Contract.Done) => Effect.sync(() => told.push({ by, ...done }))
      const call = callWith(contract(undo), Commit.run(effect, optionsOf(undo)))
      const run = yield* ran(Plan.atomic(Plan.all({ call, bad: failsAt(10) })))
      assert.strictEqual(run.report.calls[0]!.effects[0]!.state, "compensated")
      return told
    })
  const told = (by: string, value: Option.Option<unknown>) => [
    { by, key: "r/call#0", requestId: Commit.requestIdOf("r/call#0"), params: { room: 7 }, value }
  ]

  it.effect("is the one that the commit declares; it receives the key, the parameters and the answer", () =>
    Effect.gen(function* () {
      const atCommit = yield* undone(
        () => compensable,
        (undo) => ({ compensate: undo("commit") })
      )
      assert.deepStrictEqual(atCommit, told("commit", Option.some("done")))
      const both = yield* undone(
        (undo) => acting({ compensate: undo("contract") }),
        (undo) => ({ compensate: undo("commit") })
      )
      assert.deepStrictEqual(both, told("commit", Option.some("done")))
    })
  )

  it.effect("is the one that the contract declares if the commit declares none", () =>
    Effect.gen(function* () {
      const by = yield* undone(
        (undo) => acting({ compensate: undo("contract") }),
        () => ({})
      )
      assert.deepStrictEqual(by, told("contract", Option.some("done")))
    })
  )

  it.effect("receives no answer if the effect gave none", () =>
    Effect.gen(function* () {
      for (const probe of [() => Effect.succeed(true), () => Effect.fail("down")]) {
        const doubt = yield* undone(
          (undo) => acting({ compensate: undo("contract"), probe }),
          () => ({}),
          Effect.fail("no")
        )
        assert.deepStrictEqual(doubt, told("contract", Option.none()))
      }
    })
  )

  it.effect("does not run if the effect did not happen", () =>
    Effect.gen(function* () {
      const world = new World()
      const ends = {
        fails: [Effect.fail("no"), { failure: "nothing" }],
        probed: [Effect.die("bug"), { probe: () => Effect.succeed(false) }]
      } as const
      for (const [end, fields] of Object.values(ends)) {
        const contract = acting({ ...fields, compensate: world.undo("a") })
        const run = yield* ran(Plan.atomic(Plan.effect(Commit.run(end), contract)))
        assert.strictEqual(shown(run.report, "/"), "Failed")
        assert.deepStrictEqual(run.report.calls[0]!.effects, [])
        assert.deepStrictEqual(world.log, [])
      }
    })
  )

  it.effect("runs in its own scope, which closes when the undo ends", () =>
    Effect.gen(function* () {
      const log: Array<string> = []
      const write = (line: string) => Effect.sync(() => log.push(line))
      const compensate = () =>
        Effect.andThen(
          Effect.addFinalizer(() => write("undo closed")),
          write("undo")
        )
      const handler = Effect.andThen(
        Effect.addFinalizer(() => write("handler closed")),
        Commit.run(Effect.void, { compensate })
      )
      const acts = Plan.effect(handler as Effect.Effect<void>, compensable)
      yield* ran(Plan.atomic(Plan.all({ acts, bad: failsAt(10) })))
      assert.deepStrictEqual(log, ["handler closed", "undo", "undo closed"])
    })
  )
})
