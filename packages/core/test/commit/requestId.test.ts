import { assert, it } from "@effect/vitest"
import { Attempt, Commit, Contract, Fanout, Plan } from "@toolscope/core"
import * as Effect from "effect/Effect"

it("a request id is the start of the key's SHA-256, as a UUID of version 4", () => {
  assert.strictEqual(Commit.requestIdOf("abc"), "ba7816bf-8f01-4fea-8141-40de5dae2223")
  assert.strictEqual(Commit.requestIdOf(""), "e3b0c442-98fc-4c14-9afb-f4c8996fb924")
})

for (const commit of ["atStart", "marked"] as const)
  it.effect(`a handler, its probe and its undo get the same request id, with commit "${commit}"`, () =>
    Effect.gen(function* () {
      const seen: Record<string, string> = {}
      const see = (who: string) => (given: { readonly requestId: string }) =>
        Effect.sync(() => ((seen[who] = given.requestId), true))
      const lost = Effect.andThen(Effect.flatMap(Attempt.current, see("handler")), Effect.fail("lost"))
      const contract = Contract.make({ effect: "additive", commit, probe: see("probe"), compensate: see("undo") })
      const call = Plan.effect(commit === "marked" ? Commit.run(lost) : lost, contract, { idempotencyKey: "abc" })
      yield* Effect.flip(Fanout.run(Plan.atomic(call)))
      const id = Commit.requestIdOf("abc")
      assert.deepStrictEqual(seen, { handler: id, probe: id, undo: id })
    })
  )
