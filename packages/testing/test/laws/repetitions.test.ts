import { assert, it } from "@effect/vitest"
import { Laws, Simulation } from "@toolscope/testing"
import * as Effect from "effect/Effect"

const inside = (id: string, plan: object, more = {}) =>
  ({ id, call: "agent", params: { does: "fanout", plan: { toolscope: 1, plan } }, ...more }) as const
const child = (id: string, call: string, after: number, then: string) => ({ id, call, params: { after, then } })

// the first attempt keeps its change and then times out; the second one repeats the change and undoes it
it.effect("a caller may undo the first change of a tool without keys, although its repetition was undone", () =>
  Effect.gen(function* () {
    const of = [child("a", "reads", 10, "answer"), child("b", "sets", 10, "commit")]
    const both = { all: [inside("race", { quorum: 1, of, surplus: "undo" }), child("slow", "reads", 100, "answer")] }
    const tools = {
      reads: { contract: "readOnly" },
      sets: { contract: { effect: "mutating", repeat: "natural", compensate: "custom" } }
    }
    const plan = { toolscope: 1, plan: { firstSuccess: [inside("agent", both, { timeout: 20, retry: 1 })] } }
    let undoneTwice = 0
    for (let seed = 0; seed < 30; seed++) {
      const { events, violations } = yield* Simulation.run({
        tools,
        plan,
        questions: { when: "wait", seed },
        schedule: { order: "any", seed }
      } as never)
      assert.deepStrictEqual(violations.map(Laws.show), [], `seed ${seed}`)
      const undos = events.filter(({ type }) => type === "effect.compensated")
      if (new Set(undos.map(({ run }) => run.includes("@"))).size === 2) undoneTwice++
    }
    assert.isAbove(undoneTwice, 0)
  })
)
