import { assert, it } from "@effect/vitest"
import { Fanout, Plan } from "@toolscope/core"
import { Effect } from "effect"
import { ok } from "../support.ts"

it("a policy refuses the options that it would ignore, and names their place", () => {
  // @ts-expect-error -- `node` does not check types
  assert.throws(() => Plan.all([ok(1)], { concurrency: 2 }), /Plan.all has no option concurrency.*option of Fanout.run/)
  assert.throws(() => Plan.quorum(1, [ok(1)], { needsApproval: true } as never), /approval is an option of a tool/)
  assert.throws(() => Plan.firstSuccess([ok(1)], { retry: 2 } as never), /retry is an option of Plan.call/)
})

it.effect("a policy accepts its own options, unset ones, and the index of a list", () =>
  Effect.gen(function* () {
    const options = { surplus: "keep", concurrency: undefined, needsApproval: false } as const
    assert.deepStrictEqual(yield* Fanout.run(Plan.quorum(1, [[ok(1)]].map(Plan.all), options)), [[1]])
  })
)
