import { assert, it } from "@effect/vitest"
import { Fanout, Plan } from "@toolscope/core"
import { Effect, Logger } from "effect"
import { ok } from "../support.ts"

it.effect("a policy warns of the options that it ignores, names their place, and still runs", () => {
  const lines: Array<string> = []
  return Effect.gen(function* () {
    const honest = [[ok(1)]].map(Plan.all)
    yield* Fanout.run(Plan.quorum(1, honest, { surplus: "keep" }))
    assert.isEmpty(lines)
    // @ts-expect-error -- `node` does not check types
    assert.deepStrictEqual(yield* Fanout.run(Plan.all([ok(1)], { concurrency: 2, needsApproval: true })), [1])
    Plan.firstSuccess([ok(1)], { retry: 2 } as never)
    assert.match(lines[0]!, /Plan.all has no option concurrency.*is an option of Fanout.run/)
    assert.match(lines[1]!, /Plan.all has no option needsApproval.*approval is an option of a tool/)
    assert.match(lines[2]!, /Plan.firstSuccess has no option retry.*is an option of Plan.call/)
  }).pipe(Effect.provide(Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])))
})
