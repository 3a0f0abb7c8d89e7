import { assert, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Plan } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { play, type World } from "./everyCrash.ts"

it("starts no further commit of a call that is being undone after a crash", async () => {
  const program = ({ act }: World) => {
    const commit = (name: string) =>
      Commit.run(Effect.andThen(act(name), Effect.sleep(40)), {
        compensate: () => Effect.delay(act(`undo ${name}`), 30)
      })
    const handler = Effect.all([commit("book"), Effect.delay(commit("pay"), 20)], { concurrency: 2 })
    return Fanout.run(
      Plan.effect(handler, Contract.make({ effect: "additive", commit: "marked", compensate: "atCommit" }))
    )
  }
  // the process dies during the first commit
  const { done, runs } = await play(program, [3])
  assert.deepStrictEqual([done, runs[0]!.report.calls[0]!.outcome], [["book", "undo book"], "Failed"])
})
