/** A sample of the generated jobs that wait. `npm run proof jobs:waiting` plays 200. */
import { assert, describe, it } from "@effect/vitest"
import type { Log } from "@toolscope/core"
import * as Effect from "effect/Effect"
import type { Json } from "effect/Schema"
import { generate } from "../src/jobs/waiting/predict.ts"
import { parse, show } from "../src/jobs/waiting/programs.ts"
import { sweep } from "../src/jobs/waiting/sweep.ts"

it.each([1, 2, 3])("the waiting job of seed %i ends as in a process that stays up", async (seed) => {
  assert.deepStrictEqual((await sweep(generate(seed), seed)).faults, [])
})

// every third seed has a slow log
it.each([
  ["race:20(approve:40)", 1],
  ["race:20(nested(approve:40))", 3],
  ["timeout:20(all(checkout:40,write))", 1],
  ["race:20(all(approve:40,flaky))", 1],
  ["all(declined,approve:20)", 1],
  ["timeout:80(nested(seq(flaky,approve:100)))", 255],
  ["nested(sleep:20)", 1],
  ["seq(timeout:20(signal:40),all(early,signal:40))", 1],
  ["remind:20(race:40(lost))", 3],
  ["all(nested(sleep:60),timeout:20(approve:40))", 1]
])("%s ends as in a process that stays up", async (text, seed) => {
  assert.deepStrictEqual(await sweep(parse(text), seed), { stories: 8, faults: [] })
})

it("a kill after a nested job's outage, and after the stop of the branches beside it, stores no failure for good", async () => {
  const program = parse("seq(signal:80,all(nested(flaky),all(approve:60,signal:20)))")
  assert.deepStrictEqual((await sweep(program, 130)).faults, [])
})

describe("the judge catches a log that", () => {
  const omitting =
    (field: string) =>
    (log: Log.Log): Log.Log => {
      const strip = (tick: Json): Json =>
        JSON.parse(JSON.stringify(tick, (key, value) => (key === field ? undefined : value)))
      const open = (id: string) =>
        Effect.map(log.open(id), (opened) => ({ ...opened, append: (tick: Json) => opened.append(strip(tick)) }))
      return { ...log, open }
    }
  const hidingStops = (log: Log.Log): Log.Log => ({
    ...log,
    post: (id, mail) => (mail.question === "stop" ? Effect.succeed(true) : log.post(id, mail))
  })

  it.each([
    ["accepts a late yes", omitting("timeoutAt"), "ignored"],
    ["lets time stand still, as 0.12 did", omitting("rules"), "wrong"],
    ["loses a stop", hidingStops, "unstopped"]
  ])("%s", async (_, tamper, kind) => {
    const { faults } = await sweep(parse("seq(timeout:20(approve:40),approve:20)"), 1, tamper)
    assert.include(
      faults.map((fault) => fault.kind),
      kind
    )
  })
})

it("reads the text of a waiting job", () => {
  assert.deepStrictEqual(parse(show(generate(3))), generate(3))
  assert.throws(() => parse("seq(write)"), "expected an operator")
})
