/**
 * The row of atomic scopes whose process ends.
 */
import { assert } from "@effect/vitest"
import { Inbox, Log } from "@toolscope/core"
import { storeOf } from "@toolscope/core/internal/shared/store"
import * as Effect from "effect/Effect"
import { call, sleep, type Spec } from "./path.ts"
import { everywhere, hang, noLog, noPlan, outsideChats, type Rule } from "./rules.ts"

/** A killed process leaves the ticks of its memory log, and nobody who runs them. */
const listAfterKill = Effect.fnUntraced(function* (log: Log.Log) {
  const left = Log.memory()
  for (const session of yield* storeOf(log).sessions!) {
    const { append } = yield* left.open(session)
    for (const tick of yield* log.read(session)) append(tick)
  }
  return (yield* Inbox.list(left, { review: true })).items
})

const price = (execute: Spec["execute"]): Spec => ({ name: "price", contract: { effect: "none" }, execute })

export const scopes: ReadonlyArray<Rule> = [
  {
    name: "when its process ends, a write of an atomic scope is undone by the next one, or is in the inbox",
    cells: { ...everywhere, ...outsideChats(noLog), ...noPlan, restart: "the rule has a restart of its own" },
    check: async (path, { did, write }) => {
      await using chat = await path.open({ tools: [write("book"), price(hang)], isAtomic: true })
      await chat.turn(call("book"), call("price"))
      await sleep(22_000)
      if (chat.deploy !== undefined) {
        await chat.deploy([write("book"), price(() => Promise.reject(new Error("sold out")))])
        return assert.deepStrictEqual(did, ["book", "undo book"])
      }
      assert.isEmpty((await Effect.runPromise(Inbox.list(chat.log!, { review: true }))).items)
      const entries = await Effect.runPromise(listAfterKill(chat.log!))
      assert.deepStrictEqual(
        entries.map(({ keeps, review }) => [review, keeps?.map(({ tool }) => tool)]),
        [["unfinished", ["book"]]]
      )
    }
  }
]
