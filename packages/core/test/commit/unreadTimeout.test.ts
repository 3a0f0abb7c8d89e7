import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Commit, Contract, Fanout, Tool } from "../../src/index.ts"

it.each([
  [{ seconds: 5 }, /^saved$/, 1],
  [{ ms: 5_000 }, /Commit.run: timeout: invalid duration/, 0]
])("a commit starts only if its timeout can be read: %j", async (timeout, expected, expectedRequests) => {
  let requests = 0
  const contract = Contract.make({ effect: "additive", commit: "marked" })
  const save = Effect.sync(() => (requests++, "saved"))
  const handler = () => Commit.run(() => save, { timeout: timeout as never })
  assert.match(await Effect.runPromise(Fanout.call(Tool.make("save", { contract, handler }))).catch(String), expected)
  assert.strictEqual(requests, expectedRequests)
})
