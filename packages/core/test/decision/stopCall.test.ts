/**
 * The owner stops a single call, and learns whether that stop decided it.
 */
import { assert, describe, it } from "@effect/vitest"
import type * as Decision from "../../src/internal/decision/decision.ts"
import { isStoppedAlone } from "../../src/internal/decision/state.ts"
import { failure, open, stop, success, type Tree } from "./driver.ts"

const stopCall = (node: number): Decision.Event => ({ type: "stopCall", node })
const twoOfThree: Tree = { quorum: 2, of: ["call", "call", "call"] }

describe("the stop of one call", () => {
  it("fails that call, and lets the others run", () => {
    const run = open(twoOfThree)
    assert.deepStrictEqual(run.step(stopCall(1)), ["stop 1 by -2"])
    assert.deepStrictEqual(
      [1, 2, 3].map((call) => isStoppedAlone(run.state, call)),
      [true, false, false]
    )
    run.step(success(2), success(3))
    assert.deepStrictEqual(run.decided(0), ["succeeded", [2, 3]])
  })

  it.each([
    ["success", success(1)],
    ["failure", failure(1)]
  ])("loses to the call's %s in the same instant", (_, end) => {
    const run = open(twoOfThree)
    assert.deepStrictEqual(run.step(stopCall(1), end), [])
    assert.isFalse(isStoppedAlone(run.state, 1))
  })

  it("does nothing after a stop of the whole plan", () => {
    const run = open("call")
    run.step(stop)
    assert.deepStrictEqual(run.step(stopCall(0)), [])
    assert.isFalse(isStoppedAlone(run.state, 0))
  })
})
