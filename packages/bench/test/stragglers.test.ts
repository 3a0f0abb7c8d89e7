/**
 * Each way of waiting ends a known turn when it should, and with the results that it should.
 */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { plot } from "../src/stragglers/plot.ts"
import { drawTurns, type Fate, type Turn } from "../src/stragglers/requests.ts"
import { percentile, simulate } from "../src/stragglers/simulate.ts"
import { ways } from "../src/stragglers/ways.ts"

const responds = (millis: number): Fate => ({ _tag: "Responds", millis })
const hangs: Fate = { _tag: "Hangs" }

/** For each way: the time, whether two searches arrived, the share of the look-ups, and the requests to the model. */
const figuresOf = (turn: Turn) =>
  Effect.forEach(ways, (way) =>
    Effect.map(simulate(way, [turn]), (result) => [
      result.times[0],
      result.answered,
      result.lookUps,
      result.modelRequests
    ])
  )

it.effect("a hung search and a late look-up delay only the ways that wait for them", () =>
  Effect.gen(function* () {
    const turn = {
      web: responds(100),
      news: responds(200),
      archive: hangs,
      map: responds(400),
      photos: responds(2_000)
    }
    assert.deepStrictEqual(yield* figuresOf(turn), [
      [30_000, 1, 1, 2],
      [3_000, 1, 1, 2],
      [1_000, 1, 0.5, 2],
      [500, 1, 0.5, 2],
      [1_500, 1, 0.5, 3]
    ])
  })
)

it.effect("the agents wait for a slow search that they need, which a short timeout loses", () =>
  Effect.gen(function* () {
    const web: Fate = { _tag: "Fails", millis: 50 }
    const turn = { web, news: responds(200), archive: responds(5_000), map: responds(100), photos: responds(100) }
    assert.deepStrictEqual(yield* figuresOf(turn), [
      [5_000, 1, 1, 2],
      [3_000, 0, 1, 2],
      [1_000, 0, 1, 2],
      [5_000, 1, 1, 2],
      [5_000, 1, 1, 3]
    ])
  })
)

it.effect("the seed decides the turns", () =>
  Effect.gen(function* () {
    assert.deepStrictEqual(yield* drawTurns(5, 1), yield* drawTurns(5, 1))
    assert.notDeepEqual(yield* drawTurns(5, 1), yield* drawTurns(5, 2))
  })
)

it("the plot labels the 99th percentile and the optional results", () => {
  const times = Array.from({ length: 100 }, (_, i) => 100 * (i + 1))
  const result = { name: "a way", times, answered: 1, lookUps: 0.75, modelRequests: 2 }
  assert.deepStrictEqual([percentile(result, 0.5), percentile(result, 0.99)], [5_000, 9_900])
  assert.match(plot([result]), />a way<[^]*>9\.9 s<[^]*>75\.0 %</)
})
