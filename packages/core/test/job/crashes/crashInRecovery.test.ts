/**
 * The process dies during a commit, and the next one dies while it recovers. The third one must reach the same result.
 */
import { assert, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Plan } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { play, type World } from "../everyCrash.ts"

const marked = { effect: "additive", commit: "marked" } as const

it("undoes an effect in doubt of a stopped call", async () => {
  const program = ({ act }: World) => {
    const book = Commit.run(Effect.andThen(act("book"), Effect.sleep(40)))
    return Fanout.run(Plan.deadline(Plan.effect(book, Contract.make({ ...marked, compensate: () => act("undo") })), 4))
  }
  assert.deepStrictEqual((await play(program, [4, 1])).done, ["book", "undo"])
})

it("does not continue a handler without the value of a commit that a probe has confirmed", async () => {
  const program = ({ act }: World) => {
    const book = Commit.run(Effect.as(Effect.andThen(act("book"), Effect.sleep(40)), "seat 7"))
    const handler = Effect.flatMap(book, (seat) => Commit.run(act(`pay for ${seat}`)))
    return Fanout.run(Plan.effect(handler, Contract.make({ ...marked, probe: () => Effect.succeed(true) })))
  }
  const { done, runs } = await play(program, [3, 1])
  assert.deepStrictEqual([done, runs[0]!.report.calls[0]!.outcome], [["book"], "Unknown"])
})
