import { describe, expect, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Question, Snapshot, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

const snapshotOf = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.flatMap(Effect.flip(effect), ({ reason }: any) => Snapshot.decode(JSON.parse(JSON.stringify(reason.snapshot))))

const openIn = ({ questions }: Snapshot.Snapshot) => questions.filter(({ state }) => state === "open")

/** `pay` starts only after both questions were denied. Only the run's rule demands its approval. */
const suspended = Effect.gen(function* () {
  const ledger: Array<string> = []
  const pay = Tool.make("pay", {
    contract: Contract.irreversible,
    handler: () => Effect.sync(() => ledger.push("pay"))
  })
  const ask = () => Plan.effect(Question.ask({ prompt: "Use the voucher?", schema: Schema.Boolean }), Contract.readOnly)
  const plan = Plan.firstSuccess({ a: ask(), b: ask(), pay: Plan.call(pay) }, { stagger: Infinity })
  const deny = (snapshot: Snapshot.Snapshot, options: Fanout.ResumeOptions = {}) =>
    Fanout.resume(plan, snapshot, { ...options, deny: [openIn(snapshot)[0]!.id] })
  const first = yield* snapshotOf(Fanout.run(plan, { approval: (_, { effect }) => effect !== "none" }))
  return { ledger, deny, second: yield* snapshotOf(deny(first)) }
})

describe("an approval rule that is a function", () => {
  it.effect("still holds back a call that had not started, if the resumes name no rule", () =>
    Effect.gen(function* () {
      const { deny, ledger, second } = yield* suspended
      const third = yield* snapshotOf(deny(second))
      expect([ledger, openIn(third)]).toMatchObject([[], [{ call: "/pay", kind: "approval" }]])
    })
  )

  it.effect("gives way to the rule of a resume", () =>
    Effect.gen(function* () {
      const { deny, ledger, second } = yield* suspended
      yield* deny(second, { approval: "never" })
      expect(ledger).toEqual(["pay"])
    })
  )
})
