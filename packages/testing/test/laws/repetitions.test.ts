import { assert, it } from "@effect/vitest"
import { Laws, Simulation } from "@toolscope/testing"
import * as Effect from "effect/Effect"
import { readFileSync } from "node:fs"

const inside = (id: string, plan: object, more = {}) =>
  ({ id, call: "agent", params: { does: "fanout", plan: { toolscope: 1, plan } }, ...more }) as const
const child = (id: string, call: string, after: number, then: string) => ({ id, call, params: { after, then } })

// both attempts time out. Depending on the schedule, each one keeps its change or undoes it
it.effect(
  "a caller may undo the change of one attempt, although another attempt undid its own under the same key",
  () =>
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

it.effect("a caller may undo a later change that is in doubt, although the first attempt undid its own", () =>
  Effect.gen(function* () {
    const deaf = (id: string, after: number) => ({ id, call: "sets", params: { after, then: "commit", deaf: true } })
    const race = inside("b", { quorum: 1, of: [child("a", "reads", 10, "answer"), deaf("b", 50)], surplus: "undo" })
    const agent = (id: string, plan: object, settings: object) => ({
      ...{ id, call: "agent", timeout: 50, retry: 1 },
      params: { does: "fanout", plan: { toolscope: 1, plan, ...settings } }
    })
    const { id: _, ...first } = deaf("a", 100)
    const second = { all: [child("a", "asks", 60, "gate"), race] }
    const firstSuccess = [agent("a", first, { drain: 15 }), agent("b", second, { drain: 10, concurrency: 1 })]
    const tools = {
      reads: { contract: "readOnly" },
      asks: {
        contract: { effect: "mutating", failure: "nothing", interruption: "anywhere", commit: "marked" },
        approval: "byContract"
      },
      sets: {
        contract: { effect: "mutating", repeat: "natural", failure: { Refused: "nothing" }, compensate: "custom" }
      }
    }
    const scenario = { tools, plan: { toolscope: 1, plan: { firstSuccess } }, questions: { when: "suspend", seed: 10 } }
    for (let seed = 0; seed < 10; seed++) {
      const { violations } = yield* Simulation.run({ ...scenario, schedule: { order: "ranked", seed } } as never)
      assert.deepStrictEqual(violations.map(Laws.show), [], `seed ${seed}`)
    }
  })
)

it.effect("Z16 finds a first attempt's change that was undone twice, although the caller undoes a later one", () =>
  Effect.gen(function* () {
    const scenario = JSON.parse(readFileSync(new URL("undoneInBothAttempts.json", import.meta.url), "utf8"))
    const { events, ledger, violations } = yield* Simulation.run({
      ...scenario,
      plan: { ...(scenario.plan as object), undo: 5_000 }
    })
    assert.deepStrictEqual(violations, [])
    const records = [...ledger.records]
    const at = records.findIndex(({ key, what }) => what === "undone" && key?.endsWith("/b/a/b/b#0"))
    records.splice(at + 1, 0, { ...records[at]!, what: "undoing" }, { ...records[at]! })
    assert.match(Laws.check(events, { ledger: records }).map(Laws.show).join(), /Z16.*was undone twice/s)
  })
)
