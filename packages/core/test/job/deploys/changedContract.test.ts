/**
 * A deployment may change a tool's contract while one of its calls is running. Recovery must judge that attempt by the
 * contract under which it began.
 */
import { assert, describe, it } from "@effect/vitest"
import { Attempt, Commit, Contract, Fanout, Log, Plan, Question, type Report, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { sample } from "../../../../../scripts/vitest/effort.ts"
import { dyingLog } from "../process.ts"
import { runOnce } from "../replays.ts"
import { withoutLateRequests } from "../../lateRequests.ts"

/** The key of each payment so far. A version of the tool sends a key only if its contract needs one. */
type Bank = Array<string | undefined>

type Version = "reads" | (Pick<Contract.Acting, "commit" | "repeat"> & { readonly hasProbe: boolean })
type Crash = "before" | "during" | "after"
type Pay = Tool.Tool<"pay", object, void, never, never>

const acting = (["atStart", "marked"] as const).flatMap((commit) =>
  (["never", "keyed", "natural"] as const).flatMap((repeat) =>
    [false, true].map((hasProbe) => ({ commit, repeat, hasProbe }))
  )
)
const versions: ReadonlyArray<Version> = ["reads", ...acting]

const gated = { commit: "marked", repeat: "never", hasProbe: false } as const
const irreversible = { ...gated, commit: "atStart" } as const

const nameOf = (version: Version) =>
  version === "reads" ? version : `${version.commit}, ${version.repeat}${version.hasProbe ? ", probe" : ""}`

/** Each version keeps the promises of its own contract. */
const toolOf = (version: Version, bank: Bank, crash?: Crash): Pay => {
  const hang = (at: Crash) => (crash === at ? Effect.never : Effect.void)
  if (version === "reads")
    return Tool.make("pay", { contract: Contract.readOnly, handler: () => (crash ? Effect.never : Effect.void) })
  const { commit, hasProbe, repeat } = version
  const pay = (key: string) =>
    Effect.suspend(() => {
      const isKnown = repeat === "natural" ? bank.length > 0 : repeat === "keyed" && bank.includes(key)
      if (!isKnown) bank.push(repeat === "keyed" || hasProbe ? key : undefined)
      return hang("during")
    })
  const probe: Contract.Probe = ({ key }) => Effect.sync(() => bank.includes(key))
  return Tool.make("pay", {
    contract: Contract.make({ effect: "additive", commit, repeat, ...(hasProbe && { probe, landsWithin: 0 }) }),
    handler: () =>
      hang("before").pipe(
        Effect.andThen(
          commit === "marked" ? Commit.run(pay) : Effect.flatMap(Attempt.current, (own) => pay(own.idempotencyKey))
        ),
        Effect.andThen(hang("after"))
      )
  })
}

/** Simulates a process that runs for one second. */
const reportOf = Effect.fnUntraced(function* (log: Log.Log, plan: Plan.Plan<unknown, unknown>) {
  let report: Report.Report | undefined
  const program = Effect.gen(function* () {
    report = yield* (yield* Fanout.start(plan, { concurrency: 1 })).report
  })
  yield* Effect.forkDetach(Session.run(Effect.scoped(program), { id: "s", log, ifRunning: "takeOver" }), {
    startImmediately: true
  })
  yield* TestClock.adjust("1 second")
  return report
})

/** The call of `tool` starts when `first` has ended. */
const planOf = (tool: Pay, first: Effect.Effect<void> = Effect.void) =>
  Plan.all([Plan.effect(first, Contract.readOnly), Plan.settled(Plan.call(tool, {}))])

const deploy = (log: Log.Log, tool: Pay, first?: Effect.Effect<void>) =>
  Effect.map(reportOf(log, planOf(tool, first)), (report) => report?.calls[1])

const crashAndDeploy = Effect.fnUntraced(function* (from: Version, to: Version, crash: Crash, opener?: Version) {
  const log = Log.memory()
  const bank: Bank = []
  if (opener !== undefined) yield* deploy(log, toolOf(opener, bank), Effect.never)
  yield* deploy(log, toolOf(from, bank, crash))
  const { effects, outcome } = (yield* deploy(log, toolOf(to, bank)))!
  return { paid: bank.length, outcome: outcome._tag, states: effects.map(({ state }) => state) }
})

describe("after a crash, a call whose contract has changed", () => {
  for (const from of sample(acting, 3))
    it.effect(`pays at most once and reports the payment, if it began as: ${nameOf(from)}`, () =>
      Effect.gen(function* () {
        const wrong: Array<string> = []
        for (const to of versions)
          for (const crash of ["before", "during", "after"] as const)
            // the contract at the start of the attempt counts, not the one at the start of the fan-out
            for (const opener of [undefined, to]) {
              const { outcome, paid, states } = yield* crashAndDeploy(from, to, crash, opener)
              const isReported = states.includes("committed") || states.includes("unknown")
              const isWrongCount = paid > 1 || (paid === 0 && crash !== "before")
              if (isWrongCount || (paid === 1 && !isReported))
                wrong.push(`${nameOf(to)}, crash ${crash}: paid ${paid}, ${outcome} [${states.join()}]`)
            }
        assert.deepStrictEqual(wrong, [])
      })
    )

  const once = { paid: 1, outcome: "Succeeded", states: ["committed"] as const }

  it.effect("runs again if it had not reached its gate", () =>
    Effect.gen(function* () {
      for (const to of acting) assert.deepEqual<object>(yield* crashAndDeploy(gated, to, "before"), once, nameOf(to))
    })
  )

  it.effect("runs again if the gate can skip its commit", () =>
    Effect.gen(function* () {
      assert.deepEqual<object>(yield* crashAndDeploy(gated, { ...gated, repeat: "keyed" }, "after"), once)
    })
  )

  it.effect("runs again if the contract changed before its attempt began", () =>
    Effect.gen(function* () {
      assert.deepEqual<object>(yield* crashAndDeploy(gated, gated, "after", irreversible), once)
    })
  )

  for (const from of [irreversible, gated])
    it.effect(`is not reported as undone if only the new contract has an undo (${from.commit})`, () =>
      Effect.gen(function* () {
        const log = Log.memory()
        yield* deploy(log, toolOf(from, [], "during"))
        const contract = Contract.make({ effect: "additive", commit: from.commit, compensate: () => Effect.void })
        const tool = Tool.make("pay", { contract, handler: () => Commit.run(Effect.void) })
        const { effects, outcome } = (yield* deploy(log, tool))!
        assert.deepStrictEqual([outcome._tag, effects[0]!.state], ["Unknown", "unknown"])
      })
    )

  it.effect("pays once, even if the process that recovered it under the old contract died too", () =>
    Effect.gen(function* () {
      for (const to of [irreversible, { ...gated, repeat: "keyed" }] as const)
        for (const ticks of [1, 2, 3, 4]) {
          const log = Log.memory()
          const bank: Bank = []
          yield* deploy(log, toolOf(gated, bank, "during"))
          yield* deploy(dyingLog(log, ticks).log, toolOf(gated, bank))
          const { outcome } = (yield* deploy(log, toolOf(to, bank)))!
          assert.deepStrictEqual([bank.length, outcome._tag], [1, "Unknown"], `${nameOf(to)}, after ${ticks} ticks`)
        }
    })
  )

  it.effect("is not retried under a key that its old handler never sent", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const bank: Bank = []
      const deployed = (repeat: "never" | "keyed", then: Effect.Effect<void, string>) => {
        const pay = (key: string) => Effect.sync(() => bank.includes(key) || bank.push(repeat === "keyed" ? key : ""))
        const contract = Contract.make({ effect: "additive", commit: "marked", repeat })
        return reportOf(log, Plan.effect(Effect.andThen(Commit.run(pay), then), contract, { retry: 1 }))
      }
      yield* deployed("never", Effect.never)
      const { effects, outcome } = (yield* deployed("keyed", Effect.fail("no receipt")))!.calls[0]!
      assert.deepStrictEqual([bank.length, outcome._tag, effects[0]!.state], [1, "Unknown", "committed"])
    })
  )

  it.effect("does not pay again if the deployment that allowed its retry is reverted", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const bank: Bank = []
      const deployed = (repeat: "never" | "keyed", then: Effect.Effect<void, string>, until = log) => {
        const pay = Commit.run(Effect.sync(() => bank.push(undefined)))
        const contract = Contract.make({ effect: "additive", commit: "marked", repeat })
        return reportOf(until, Plan.effect(Effect.andThen(pay, then), contract, { retry: 1 }))
      }
      yield* deployed("never", Effect.never)
      // the process dies when it has stored the failure, before the retry starts
      yield* deployed("keyed", Effect.fail("no receipt"), dyingLog(log, 4).log)
      const { attempts } = (yield* deployed("never", Effect.void))!.calls[0]!
      assert.deepStrictEqual([bank.length, attempts], [1, 3])
    })
  )

  it.effect("does not pay again after recovery has undone its payment", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const bank: Array<string> = []
      const compensate = () => Effect.sync(() => bank.push("refund"))
      const deployed = (repeat: "never" | "keyed", then: Effect.Effect<void>) => {
        const pay = Effect.andThen(
          Effect.sync(() => bank.push("payment")),
          then
        )
        const handler = Effect.ensuring(Commit.run(pay, { compensate }), then)
        return reportOf(log, Plan.effect(handler, Contract.compensable({ compensate: "atCommit", repeat })))
      }
      yield* deployed("never", Effect.never)
      yield* deployed("never", Effect.never)
      const { effects } = (yield* deployed("keyed", Effect.void))!.calls[0]!
      assert.deepStrictEqual([bank, effects[0]!.state], [["payment", "refund"], "compensated"])
    }).pipe(withoutLateRequests)
  )

  it.effect("continues after a failed commit that its handler has caught", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const deployed = (repeat: "never" | "keyed", then: Effect.Effect<void>) => {
        const handler = Effect.andThen(Effect.ignore(Commit.run(Effect.fail("timeout"))), then)
        return reportOf(log, Plan.effect(handler, Contract.make({ effect: "additive", commit: "marked", repeat })))
      }
      yield* deployed("never", Effect.never)
      assert.strictEqual((yield* deployed("keyed", Effect.void))!.status, "succeeded")
    })
  )

  it.effect("is Unknown if it may have paid without a key", () =>
    Effect.gen(function* () {
      const result = yield* crashAndDeploy(irreversible, { ...gated, repeat: "keyed", hasProbe: true }, "during")
      assert.deepStrictEqual(result, { paid: 1, outcome: "Unknown", states: ["unknown"] })
    })
  )
})

describe("a handler that does not get back to its child run after a crash", () => {
  const marked = Contract.make({ effect: "additive", commit: "marked" })
  const inHandler = (log: Log.Log, handler: Effect.Effect<unknown, unknown>) =>
    reportOf(log, Plan.effect(handler, marked))
  const statesIn = (log: Log.Log) =>
    Effect.map(inHandler(log, Effect.fail("gives up")), (report) => report!.calls[0]!.effects.map(({ state }) => state))

  /** The child run opens under one contract, and its call begins under another. */
  const statesAfter = Effect.fnUntraced(function* (opener: Version, from: Version, crash: Crash) {
    const log = Log.memory()
    yield* inHandler(log, Fanout.run(planOf(toolOf(opener, []), Effect.never), { concurrency: 1 }))
    yield* inHandler(log, Fanout.run(planOf(toolOf(from, [], crash))))
    return yield* statesIn(log)
  })

  it.effect("reports a payment that began under a changed contract", () =>
    Effect.gen(function* () {
      for (const opener of ["reads", gated] as const)
        assert.deepStrictEqual(yield* statesAfter(opener, irreversible, "during"), ["unknown"])
    })
  )

  it.effect("reports a payment, even if a probe has ruled out an earlier attempt", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const contract = Contract.make({ effect: "additive", repeat: "keyed", probe: () => Effect.succeed(false) })
      let attempts = 0
      const pay = Effect.suspend(() => (attempts++ === 0 ? Effect.fail("timeout") : Effect.never))
      yield* inHandler(log, Fanout.run(Plan.effect(pay, contract, { retry: 1 })))
      assert.deepStrictEqual([attempts, yield* statesIn(log)], [2, ["unknown"]])
    }).pipe(withoutLateRequests)
  )

  it.effect("reports nothing if the call had not reached the gate of its changed contract", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* statesAfter(irreversible, gated, "before"), [])
    })
  )

  it.effect("reports nothing for a call that only asked a question, although its tool now commits at start", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const ask = Question.ask({ prompt: "Pay?", schema: Schema.Boolean })
      for (const contract of [marked, Contract.irreversible])
        yield* runOnce(Fanout.run(Plan.effect(Fanout.run(Plan.effect(ask, contract)), marked)), log)
      assert.deepStrictEqual(yield* statesIn(log), [])
    })
  )
})
