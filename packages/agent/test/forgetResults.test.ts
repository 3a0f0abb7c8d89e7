/**
 * What the view of a stream keeps of a chat's earlier answers.
 */
import { assert, it } from "@effect/vitest"
import { callsOf, Exchanges } from "../src/internal/routes/exchanges.ts"
import type { ChatEvent } from "../src/internal/service/events/chatEvent.ts"

it("a stream forgets the final results of other answers, but not its own, or that of a call which still runs", () => {
  const results = ["old", { outcome: "Running" }, "own"]
  const drafts = results.flatMap((result, i) => [
    { _tag: "Message", from: "user", number: i + 1, text: "Read" },
    { _tag: "Called", turn: i, id: `call ${i}`, tool: "read", params: {} },
    { _tag: "Result", turn: i, id: `call ${i}`, tool: "read", isFailure: false, result }
  ])
  const exchanges = new Exchanges().add(drafts.map((draft, i) => ({ ...draft, cursor: i + 1 }) as ChatEvent))
  exchanges.forgetResultsExcept(exchanges.last)
  assert.deepStrictEqual(
    exchanges.all.flatMap(callsOf).map(({ end }) => end?.result),
    [undefined, { outcome: "Running" }, "own"]
  )
})
