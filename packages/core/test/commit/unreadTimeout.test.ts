import { assert, it, vi } from "@effect/vitest"
import { Effect } from "effect"
import { Commit, Contract, Fanout, Tool } from "../../src/index.ts"

it.each([
  [{ seconds: 5 }, false],
  [{ ms: 5_000 }, true]
])("the timeout %j of a commit gets a warning: %s", async (timeout, isWarned) => {
  using warned = vi.spyOn(console, "error").mockReturnValue()
  const contract = Contract.make({ effect: "additive", commit: "marked" })
  const handler = () => Commit.run(() => Effect.void, { timeout: timeout as never })
  await Effect.runPromiseExit(Fanout.call(Tool.make("save", { contract, handler })))
  assert.strictEqual(/Commit.run: timeout: invalid duration/.test(warned.mock.calls.join()), isWarned)
})
