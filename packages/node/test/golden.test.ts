/**
 * A session that was stored while its calls waited for a rate limit continues in every later release.
 */
import { assert, it } from "@effect/vitest"
import { Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import type { Json } from "effect/Schema"
import { readFileSync } from "node:fs"
import { parked } from "./golden/parked.ts"

const ticks: ReadonlyArray<Json> = JSON.parse(
  readFileSync(new URL("golden/0.5.0/parked.json", import.meta.url), "utf8")
)

const resume = Effect.fnUntraced(function* (stored: ReadonlyArray<Json>, acts: Array<string>) {
  const log = Log.memory()
  stored.forEach((yield* log.open("golden")).append)
  return yield* Session.run(parked(acts), { id: "golden", log })
})

it.live("a log of 0.5.0 runs the calls that waited, and no others", () =>
  Effect.gen(function* () {
    for (const type of ["parks", "parksWithCost", "unparks", "proceeds"])
      assert.include(JSON.stringify(ticks), `"${type}"`)
    const acts: Array<string> = []
    assert.deepStrictEqual(yield* resume(ticks, acts), [1, 2, 3, 1, 2, 3])
    assert.sameMembers(acts, ["pay 3", "mail 3"])
  })
)

it.live("a call of that log is in doubt once it proceeds", () =>
  Effect.gen(function* () {
    const proceeds = ticks.findIndex((tick) => JSON.stringify(tick).includes('"proceeds"'))
    const acts: Array<string> = []
    assert.match(String(yield* Effect.flip(resume(ticks.slice(0, proceeds + 1), acts))), /process/)
    assert.deepStrictEqual(acts, [])
  })
)

it.live("a log of 0.6.0 runs the calls behind its windows, and no others", () =>
  Effect.gen(function* () {
    const text = readFileSync(new URL("golden/0.6.0/parked.json", import.meta.url), "utf8")
    assert.match(text, /"window":[^]*"format": ?3/)
    const acts: Array<string> = []
    assert.deepStrictEqual(yield* resume(JSON.parse(text), acts), [1, 2, 3, 1, 2, 3])
    assert.sameMembers(acts, ["pay 3", "mail 3"])
  })
)
