/**
 * The rows of a write whose answer was lost, and which its service still carries out.
 */
import { assert } from "@effect/vitest"
import { contract } from "@toolscope/promise"
import { call, sleep, type Spec } from "./path.ts"
import { everywhere, type Rule } from "./rules.ts"

/** Gets a gateway's error at once, and lands four seconds later. */
const landingLate = (did: Array<string>, more: Partial<Spec> = {}): Spec => ({
  name: "create",
  contract: contract.request(),
  execute: () => {
    setTimeout(() => did.push("create"), 4_000)
    throw Object.assign(new Error("Gateway Timeout"), { status: 504 })
  },
  ...more
})

export const inFlight: ReadonlyArray<Rule> = [
  {
    name: "a later write waits for a write in flight, and a read does not",
    cells: everywhere,
    check: async (path, { did, write }) => {
      const look = write("look", { contract: contract.readOnly })
      await using chat = await path.open({ tools: [landingLate(did), look, write("delete")] })
      for (const name of ["create", "look", "delete"]) await chat.turn(call(name))
      await sleep(6_000)
      assert.deepStrictEqual(did, ["look", "create", "delete"])
    }
  },
  {
    name: "a probe's no does not count while its write is in flight",
    cells: { ...everywhere, restart: "the rule has a single action" },
    check: async (path, { did }) => {
      const probe = () => did.length > 0 && contract.found("ticket 17")
      await using chat = await path.open({ tools: [landingLate(did, { contract: contract.request({ probe }) })] })
      await chat.turn(call("create"))
      await sleep(6_000)
      assert.include(chat.read(), "ticket 17")
    }
  }
]
