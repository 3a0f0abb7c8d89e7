/** Whatever the bank does, and wherever a process dies, two jobs for one order pay it exactly once. */
import { assert, it } from "@effect/vitest"
import { Inbox, Log } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import { pass } from "../../inbox/support.ts"
import { dyingLog } from "../process.ts"
import { type Fault, makeBank, makeRunner, withQuickTries } from "./bank.ts"

const faults: ReadonlyArray<Fault> = ["refuses", "fails", "loses", "lands", "drops", "hangs", "slow"]

const pick = <A>(choices: ReadonlyArray<A>): Effect.Effect<A> =>
  Effect.map(Random.nextIntBetween(0, choices.length - 1), (index) => choices[index] as A)

it.effect.each(Array.from({ length: 60 }, (_, seed) => seed))("seed %i", (seed) =>
  Effect.gen(function* () {
    const hasGate = yield* pick([false, true])
    const probe = yield* pick([undefined, "finds", "confirms"] as const)
    const contract = { probeSeesAll: probe !== undefined, repeat: yield* pick(["never", "never", "keyed"] as const) }
    const options = { hasGate, contract, isOnce: true, ...(probe && { probe }) }
    // a commit that hangs keeps its process from ever ruling it out
    const possibleFaults = faults.filter((fault) => !hasGate || fault !== "hangs")
    const { bank, pay } = makeBank(yield* Effect.replicateEffect(pick(possibleFaults), 3), options)
    const log = Log.memory()
    const settings = seed < 40 ? {} : withQuickTries
    const { entries, run } = makeRunner(log, undefined, settings)
    // The operator tells the truth as of now, and heeds a refusal.
    const settle = ({ id }: Inbox.Entry) =>
      bank.charges.length > 0
        ? Inbox.close(log, id, "happened", { result: { receipt: "r1" } })
        : Inbox.close(log, id, "notHappened")
    const unfinished = new Set(["first", "second"])
    for (let round = 0; round < 40 && unfinished.size > 0; round++) {
      const id = yield* pick([...unfinished])
      bank.isProbeUp = yield* pick([true, true, false])
      if (round < 6 && (yield* pick([true, false, false]))) {
        const dying = dyingLog(log, yield* Random.nextIntBetween(0, 4))
        yield* makeRunner(dying.log, undefined, settings).run(pay, id, dying.isAlive)
        // a dead process sends nothing more, but this one cannot take back a slow request
        yield* pass(1, 30)
      }
      const end = yield* run(pay, id)
      assert.notMatch(end, /^failed/)
      if (end === "succeeded") unfinished.delete(id)
      for (const entry of yield* entries)
        if (entry.kind === "doubt" && entry.owner === "person") yield* Effect.ignore(settle(entry))
      yield* pass(1, yield* pick([1, 6]))
    }
    yield* pass(1, 30)
    assert.deepStrictEqual([bank.charges.length, [...unfinished]], [1, []])
  }).pipe(Random.withSeed(seed))
)
