/**
 * Compares what the model and the client of a random chat were told with what its tools did. `TOOLSCOPE_SEEDS` sets the number of stories.
 */
import { assert, it } from "@effect/vitest"
import { draw, listWork, play } from "./stories.ts"

const saysNothingHappened = /Nothing was changed|Not run|Not started/

it.each(Array.from({ length: Number(process.env["TOOLSCOPE_SEEDS"] ?? 60) }, (_, seed) => seed))(
  "story %i ends, makes no write twice, and gives no false status",
  async (seed) => {
    const story = draw(seed)
    const { events, stillOpen, w } = await play(story)
    const context = JSON.stringify({ story, ledger: w.ledger })
    const results = events.filter(({ _tag }) => _tag === "Result")
    const { end } = events.findLast(({ _tag }) => _tag === "Ended")
    assert.deepStrictEqual([end, stillOpen, [...w.known.running]], ["Answered", 0, []], context)
    assert.isBelow(w.requests.length, 30, context)

    const called = events.filter(({ _tag }) => _tag === "Called").map(({ id }) => id)
    assert.sameMembers(
      results.map(({ id }) => id),
      called,
      `each call has one result: ${context}`
    )

    for (const { isBackground, kind, name } of listWork(story)) {
      if (kind !== "write" && kind !== "mail") continue
      assert.isAtMost(w.count(name), 1, `${name} ran twice: ${context}`)
      const late = events.find(({ _tag, call }) => _tag === "Message" && call?.id === name)?.call
      const shown = isBackground ? late : results.find(({ id }) => id === name)
      if (shown === undefined) continue
      const hasSucceeded = shown.isFailure === false || shown.outcome === "Succeeded"
      const where = `${name} is shown as ${JSON.stringify(shown)}: ${context}`
      if (hasSucceeded) assert.strictEqual(w.count(name), 1, where)
      if (hasSucceeded || w.count(name) === 0) continue
      assert.isDefined(shown.change, where)
      assert.notMatch(JSON.stringify(w.known.results.get(name) ?? null), saysNothingHappened, where)
    }
  }
)
