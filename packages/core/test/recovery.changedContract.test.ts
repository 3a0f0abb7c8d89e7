/**
 * A deployment may change a tool's contract while one of its calls is running. Recovery must judge that attempt by the
 * contract under which it began.
 */
import { assert, describe, it } from "@effect/vitest"
import { Attempt, Commit, Contract, Fanout, Log, Plan, type Report, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as TestClock from "effect/testing/TestClock"

/** The payments so far. A version sends its key only if its contract needs one. */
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
    contract: Contract.make({ effect: "additive", commit, repeat, ...(hasProbe && { probe }) }),
    handler: () =>
      hang("before").pipe(
        Effect.andThen(
          commit === "marked" ? Commit.run(pay) : Effect.flatMap(Attempt.current, (own) => pay(own.idempotencyKey))
        ),
        Effect.andThen(hang("after"))
      )
  })
}

/** Runs one process for a second. Its call of `tool` starts when `first` has ended. */
const deploy = Effect.fnUntraced(function* (log: Log.Log, tool: Pay, first: Effect.Effect<void> = Effect.void) {
  const plan = Plan.all([Plan.effect(first, Contract.readOnly), Plan.settled(Plan.call(tool, {}))])
  let report: Report.Report | undefined
  const program = Effect.gen(function* () {
    report = yield* (yield* Fanout.start(plan, { concurrency: 1 })).report
  })
  yield* Effect.forkDetach(Session.run(Effect.scoped(program), { id: "s", log }), { startImmediately: true })
  yield* TestClock.adjust("1 second")
  return report?.calls[1]
})

const crashAndDeploy = Effect.fnUntraced(function* (from: Version, to: Version, crash: Crash, opener?: Version) {
  const log = Log.memory()
  const bank: Bank = []
  if (opener !== undefined) yield* deploy(log, toolOf(opener, bank), Effect.never)
  yield* deploy(log, toolOf(from, bank, crash))
  const { effects, outcome } = (yield* deploy(log, toolOf(to, bank)))!
  return { paid: bank.length, outcome: outcome._tag, states: effects.map(({ state }) => state) }
})

describe("after a crash, a call whose contract has changed", () => {
  for (const from of acting)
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

  const gated = { commit: "marked", repeat: "never", hasProbe: false } as const
  const irreversible = { ...gated, commit: "atStart" } as const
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

  it.effect("runs again if the change came before its attempt", () =>
    Effect.gen(function* () {
      assert.deepEqual<object>(yield* crashAndDeploy(gated, gated, "after", irreversible), once)
    })
  )

  it.effect("is not reported as undone by an undo that its old handler never prepared for", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      yield* deploy(log, toolOf(irreversible, [], "during"))
      const contract = Contract.compensable({ compensate: () => Effect.void })
      const { effects, outcome } = (yield* deploy(log, Tool.make("pay", { contract, handler: () => Effect.void })))!
      assert.deepStrictEqual([outcome._tag, effects[0]!.state], ["Unknown", "unknown"])
    })
  )

  it.effect("is Unknown if it may have paid without a key", () =>
    Effect.gen(function* () {
      const result = yield* crashAndDeploy(irreversible, { ...gated, repeat: "keyed", hasProbe: true }, "during")
      assert.deepStrictEqual(result, { paid: 1, outcome: "Unknown", states: ["unknown"] })
    })
  )
})
