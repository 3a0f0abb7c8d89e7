/**
 * A sample of the generated jobs. `npm run proof jobs` plays 500.
 */
import { assert, it } from "@effect/vitest"
import { judge } from "../src/jobs/judge.ts"
import type { Story } from "../src/jobs/play.ts"
import { generate, parse, show } from "../src/jobs/programs.ts"
import { sweep } from "../src/jobs/sweep.ts"
import { Ledger } from "../src/jobs/world.ts"

it.each([7, 14, 42, 56])("the job of seed %i survives every crash", async (seed) => {
  assert.deepStrictEqual((await sweep(generate(seed), seed)).faults, [])
})

it.each([
  "thenWrite(timeout:5(nestedJob(seq(write:20,write))))",
  "thenWrite(timeout:5(sharedJob(acquireRelease:40(mail:1))))",
  "thenWrite(race(nestedJob(read:1),nestedJob(seq(write:20,write))))",
  "thenWrite(catchReplaced(write))",
  "ensuring(read:20,resolverDelay:5(sleep:1))"
])("%s survives every crash", async (text) => {
  const { faults, stories } = await sweep(parse(text), 1)
  assert.deepStrictEqual(faults, [])
  assert.isAbove(stories, 5)
})

it("the judge reads the ledger", () => {
  const storyOf = (labels: ReadonlyArray<string>, writes = labels.length): Story => {
    const ledger = new Ledger()
    labels.forEach((label, i) => ledger.write(label, `key ${i}`, true))
    const result = { _tag: "value", value: null } as const
    return { result, again: result, ledger, before: { writes, ticks: 1, astray: 0 } }
  }
  const whole = storyOf(["a", "b"])
  const stories = [whole, storyOf(["a", "a", "b"]), storyOf(["a", "b"], 1), storyOf(["a"])]
  assert.deepStrictEqual(
    stories.map((story) => judge(story, whole, true)?.kind),
    [undefined, "twice", "late", "lost"]
  )
})

it("reads the text of a job", () => {
  assert.deepStrictEqual(parse(show(generate(3))), generate(3))
  assert.throws(() => parse("race(read)"), "expected an operator")
})
