/**
 * Calls that the decision core holds back, and plans in which nothing but people and resting calls remain.
 */
import { assert, describe, it } from "@effect/vitest"
import * as Decision from "../../src/internal/decision/decision.ts"
import { failure, open, retry, stop, success, timer, type Tree } from "./driver.ts"

const asks = (node: number): Decision.Event => ({ type: "asks", node })
const answered = (node: number): Decision.Event => ({ type: "answered", node })

/** `set` says for what a call waits from the next instant on. */
const holding = (tree: Tree, first: Record<number, "call" | "people">, concurrency = 100) => {
  const held: Record<number, "call" | "people" | undefined> = { ...first }
  const changed: Array<number> = []
  const holds: Decision.Holds = {
    isHeld: (call) => held[call] !== undefined,
    waitsForPeople: (call) => held[call] === "people",
    changed: () => changed.splice(0)
  }
  const set = (call: number, waitsFor?: "call" | "people") => {
    held[call] = waitsFor
    changed.push(call)
  }
  return { ...open(tree, { holds, concurrency }), set }
}

const three: Tree = { all: ["call", "call", "call"] }
const starts = (commands: ReadonlyArray<string>) => commands.filter((one) => /^(start|resume)/.test(one))

describe("a held call", () => {
  it("takes no permit, and queues behind the others once it is free", () => {
    const run = holding(three, { 1: "call" }, 1)
    assert.deepStrictEqual(starts(run.opened), ["start 2"])
    run.set(1)
    assert.deepStrictEqual(run.step(success(2)), ["start 3"])
    assert.deepStrictEqual(run.step(success(3)), ["start 1"])
  })

  it("stays out of the queue while it is held for another reason", () => {
    const run = holding(three, { 1: "call" }, 2)
    run.set(1, "people")
    assert.deepStrictEqual(run.step(), [])
    assert.strictEqual(run.state.queueSize, 0)
  })

  it("queues once, however often it is reported", () => {
    const run = holding(three, { 1: "call" }, 1)
    for (const call of [1, 1, 2, 3]) run.set(call)
    run.step()
    assert.strictEqual(run.state.queueSize, 2)
  })

  it("does not queue after its stop", () => {
    const run = holding({ all: [{ settled: { deadline: "call" } }, "call"] }, { 3: "call" }, 1)
    assert.include(run.step(timer("deadline", 2)), "drop 3 by 2")
    run.set(3)
    assert.deepStrictEqual(run.step(), [])
    assert.strictEqual(run.state.queueSize, 0)
  })

  it("that ends before it continues leaves the queue as it is, and may try again", () => {
    const run = holding(three, {}, 1)
    run.step(asks(1))
    run.set(1, "call")
    run.step(answered(1))
    assert.deepStrictEqual(run.step(success(2)), ["start 3"])
    run.step(retry(3))
    run.step(retry(1))
    run.set(1)
    assert.deepStrictEqual(starts(run.step(timer("retryDue", 3), timer("retryDue", 1))), ["start 1"])
    assert.deepStrictEqual(run.step(success(1)), ["start 3"])
  })

  it("that has its answer continues when it is free", () => {
    const run = holding(three, {})
    run.step(asks(1))
    run.set(1, "call")
    assert.deepStrictEqual(run.step(answered(1)), ["queued 1"])
    run.set(1)
    assert.deepStrictEqual(run.step(), ["resume 1"])
  })

  it("pauses its deadline only while it waits for people", () => {
    const run = holding({ all: ["call", { deadline: "call" }] }, { 3: "call" })
    assert.deepStrictEqual(run.step(asks(1)), [])
    run.set(3, "people")
    assert.deepStrictEqual(run.step(), ["pause 2"])
    run.set(3, "call")
    assert.deepStrictEqual(run.step(), ["proceed 2"])
  })

  it("pauses its deadline when its turn comes while a person is asked", () => {
    const run = holding({ all: ["call", { deadline: "call" }] }, { 3: "people" }, 1)
    assert.deepStrictEqual(run.step(asks(1)), ["pause 2"])
  })
})

describe("a plan is quiet", () => {
  const isQuiet = ({ state }: { state: Decision.State }, ...resting: Array<number>) =>
    Decision.isQuiet(state, (call) => resting.includes(call))

  it("if every call rests or waits for a person", () => {
    const run = open(three)
    assert.deepStrictEqual(
      [isQuiet(run, 1, 2), isQuiet(run, 1, 2, 3), Decision.isAsking(run.state)],
      [false, true, false]
    )
    run.step(asks(3))
    assert.deepStrictEqual([isQuiet(run, 1), isQuiet(run, 1, 2), Decision.isAsking(run.state)], [false, true, true])
  })

  it("but not once it is decided", () => {
    const run = open("call")
    run.step(failure(0))
    assert.isFalse(isQuiet(run, 0))
  })

  it("but not while something is undone, or a grace or a stagger runs", () => {
    const undoing = open({ all: [{ settled: { atomic: { all: ["call", "call"] } } }, "call"] })
    assert.include(undoing.step(success(4, "undoable"), failure(5)), "undo 2")
    assert.isFalse(isQuiet(undoing, 6))
    const grace = open({ all: ["call", { advisory: "call" }] })
    assert.include(grace.step(success(1)), "arm grace 2")
    assert.isFalse(isQuiet(grace, 3))
    assert.isFalse(isQuiet(open({ first: ["call", "call"], stagger: "timed" }), 1))
  })

  it("but not while a call waits for a permit, for its retry or for its end", () => {
    assert.isFalse(isQuiet(open(three, { concurrency: 2 }), 1, 2, 3))
    for (const event of [retry(1), timer("timeout", 1), stop]) {
      const run = open({ quorum: 1, of: ["call", "call"] })
      run.step(event)
      assert.isFalse(isQuiet(run, 1, 2), event.type)
    }
  })
})
