/**
 * The checker of laws distinguishes runs, tolerates imprecise clocks, and describes violations.
 */
import { assert, describe, it } from "@effect/vitest"
import * as Laws from "@toolscope/testing/Laws"
import * as Effect from "effect/Effect"
import { bases } from "./bases.ts"
import {
  alter,
  asked,
  check,
  drop,
  duplicate,
  ended,
  fromFile,
  indexOf,
  type Material,
  move,
  renumber,
  report,
  settled,
  started
} from "./material.ts"

const materialOf = (name: keyof typeof bases): Effect.Effect<Material> => Effect.map(bases[name](), fromFile)

describe("the checker of the laws", () => {
  it.effect("distinguishes the runs in one journal, and assigns the ledger to them", () =>
    Effect.gen(function* () {
      const one = yield* materialOf("succeeds")
      const other = yield* materialOf("fails")
      const renamed = JSON.parse(
        JSON.stringify(other).replaceAll('"r"', '"other"').replaceAll('"r/', '"other/')
      ) as Material
      const journal: Array<any> = []
      for (let i = 0; i < Math.max(one.journal.length, renamed.journal.length); i++)
        journal.push(...[one.journal[i], renamed.journal[i]].filter((event) => event !== undefined))
      renumber(journal)
      const ledger = [...one.ledger, ...renamed.ledger]
      assert.deepStrictEqual(check({ journal, ledger }).map(Laws.show), [])
      drop(ended("/some/x"))({ journal, ledger })
      assert.deepStrictEqual([...new Set(check({ journal, ledger }).map(({ run }) => run))], ["r"])
    })
  )

  it.effect("accepts the journal of a run that is still active, but no other gap", () =>
    Effect.gen(function* () {
      const { journal } = yield* materialOf("fails")
      for (let length = 1; length <= journal.length; length++) {
        const violations = Laws.check(journal.slice(0, length), { incomplete: true })
        assert.deepStrictEqual(violations.map(Laws.show), [])
      }
      const twice = structuredClone({ journal, ledger: [] })
      duplicate(asked("/acts"))(twice)
      const half = twice.journal.slice(0, indexOf(twice.journal, settled("/acts")))
      assert.deepStrictEqual(
        Laws.check(half, { incomplete: true }).map(({ law }) => law),
        ["L3", "L3"]
      )
    })
  )

  it.effect("tolerates a clock that was read twice", () =>
    Effect.gen(function* () {
      const material = yield* materialOf("succeeds")
      alter(settled("/race/a"), { time: 10 })(material)
      assert.deepStrictEqual(
        Laws.check(material.journal).map(({ law }) => law),
        ["G11"]
      )
      assert.deepStrictEqual(Laws.check(material.journal, { tolerance: 2 }).map(Laws.show), [])
    })
  )

  it.effect("tolerates as many milliseconds as it is told", () =>
    Effect.gen(function* () {
      const material = yield* materialOf("fails")
      const behind = indexOf(material.journal, { type: "attempt.leftBehind", call: "/deaf" })
      for (const event of material.journal.slice(behind)) event.time += 4
      for (const call of report(material).calls) {
        call.settledAt = material.journal[indexOf(material.journal, settled(call.id))].time
      }
      const { journal } = material
      assert.deepStrictEqual([...new Set(Laws.check(journal).map(({ law }) => law))], ["G2"])
      assert.deepStrictEqual(Laws.check(journal, { tolerance: 4 }).map(Laws.show), [])
    })
  )

  it.effect("shows the events that break a law, one per line, with the time since the start", () =>
    Effect.gen(function* () {
      const material = yield* materialOf("fails")
      move(started("/acts"), asked("/acts"))(material)
      const text = Laws.show(check(material).find(({ law }) => law === "G5")!)
      assert.match(
        text,
        /^G5 Never started after a stop: attempt 1 of \/acts started after its stop was requested \(run r\)\n {2}#\d+ {2}30 ms {2}stop\.requested {3}\/acts {2}attempt=1 source=sibling origin=\/bad reason="an essential call failed"\n {2}#\d+ {2}30 ms {2}attempt\.started {2}\/acts {2}attempt=1 key=r\/acts#0$/
      )
    })
  )

  it.effect("throws in a test if a law is broken, and lists every violation", () =>
    Effect.gen(function* () {
      const material = yield* materialOf("succeeds")
      Laws.expectLaws(material.journal, { ledger: material.ledger })
      drop(ended("/some/x"))(material)
      assert.throws(
        () => Laws.expectLaws(material.journal),
        /^the journal breaks the laws\n\nG1 Owned: attempt 1 of \/some\/x/
      )
      duplicate(asked("/author"))(material)
      assert.throws(
        () => Laws.expectLaws(material.journal),
        /^the journal breaks the laws in 3 places\n\nG1 Owned.*L3 Stopped once/s
      )
      assert.throws(
        () => Laws.expectLaws(material.journal, { laws: ["G1"] }),
        /^the journal breaks the laws\n\nG1 Owned/
      )
    })
  )

  it("selects laws by name, and says so if there is none of that name", () => {
    assert.throws(() => Laws.check([], { laws: ["G1", "G99"] }), /there is no law G99; choose from G1, G2/)
  })
})
