/**
 * The rule of each policy in the decision core: when it decides, which children count, and what it stops.
 */
import { assert, describe, it } from "@effect/vitest"
import * as Decision from "../../src/internal/decision/decision.ts"
import { failure, leftBehind, open, recorder, retry, stop, success, timer, toNodes } from "./driver.ts"

describe("all", () => {
  it("succeeds when its last essential child succeeds", () => {
    const run = open({ all: ["call", "call"] })
    assert.deepStrictEqual(run.opened, ["queued 1", "queued 2", "start 1", "start 2"])
    assert.deepStrictEqual(run.step(success(2)), [])
    assert.deepStrictEqual(run.step(success(1)), ["decided 0"])
    assert.deepStrictEqual(run.decided(0), ["succeeded", [1, 2]])
  })

  it("fails when an essential child fails, and stops the rest (K6)", () => {
    const run = open({ all: ["call", "call", "call"] })
    run.step(success(1))
    assert.deepStrictEqual(run.step(failure(3)), ["decided 0", "stop 2 by 0"])
    assert.deepStrictEqual(run.decided(0), ["failed", [3]])
    assert.isFalse(Decision.isClosed(run.state), "the stopped one still runs")
    run.step(success(2))
    assert.isTrue(Decision.isClosed(run.state))
    assert.strictEqual(Decision.verdict(run.state, 2), "none", "what comes after the stop is no verdict")
  })

  it("names every failure of the deciding instant, in plan order", () => {
    const run = open({ all: ["call", "call", "call"] })
    run.step(failure(3), failure(1), success(2))
    assert.deepStrictEqual(run.decided(0), ["failed", [1, 3]])
  })

  it("succeeds at once if it is empty", () => {
    const run = open({ all: [] })
    assert.deepStrictEqual(run.opened, ["decided 0"])
    assert.isTrue(Decision.isClosed(run.state))
  })
})

describe("advisory", () => {
  it("never fails its parent: it yields none when it fails, and some when it succeeds", () => {
    const run = open({ all: ["call", { advisory: "call" }, { advisory: "call" }] })
    assert.deepStrictEqual(run.step(failure(3), success(5)), ["decided 4", "decided 2"])
    assert.deepStrictEqual([run.decided(2)[0], run.decided(4)[0]], ["none", "some"])
    assert.deepStrictEqual(run.step(success(1)), ["decided 0"])
    assert.deepStrictEqual(run.decided(0), ["succeeded", [1, 4]])
  })

  it("is stopped when its grace is over, which starts with the success of the last essential sibling", () => {
    const run = open({ all: ["call", "call", { advisory: "call" }] })
    assert.deepStrictEqual(run.step(success(1)), [])
    assert.deepStrictEqual(run.step(success(2)), ["arm grace 3"])
    assert.deepStrictEqual(run.step(timer("grace", 3)), ["decided 3", "stop 4 by 3", "decided 0"])
    assert.deepStrictEqual(run.decided(3), ["none", "grace"])
    assert.deepStrictEqual(run.decided(0), ["succeeded", [1, 2]])
  })

  it("still counts if it answers in the instant in which its grace ends", () => {
    const run = open({ all: ["call", { advisory: "call" }] })
    run.step(success(1))
    run.step(timer("grace", 2), success(3))
    assert.strictEqual(run.decided(2)[0], "some")
  })

  it("runs to its end, without a grace timer, if there is no essential sibling", () => {
    const run = open({ all: [{ advisory: "call" }, { advisory: "call" }] })
    assert.notInclude(run.opened.join(), "grace")
    assert.deepStrictEqual(run.step(success(2)), ["decided 1"])
    assert.deepStrictEqual(run.step(failure(4)), ["decided 3", "decided 0"])
    assert.deepStrictEqual(run.decided(0), ["succeeded", [1]])
  })

  it("is stopped when an essential sibling fails", () => {
    const run = open({ all: ["call", { advisory: "call" }] })
    assert.deepStrictEqual(run.step(failure(1)), ["decided 0", "decided 2", "stop 3 by 0"])
    assert.deepStrictEqual(run.decided(2), ["stopped", "stop"])
  })
})

describe("quorum", () => {
  it("succeeds with the nth success, and stops the rest (X1)", () => {
    const run = open({ quorum: 2, of: ["call", "call", "call", "call"] })
    run.step(success(4))
    run.step(failure(1))
    assert.deepStrictEqual(run.step(success(2)), ["decided 0", "stop 3 by 0"])
    assert.deepStrictEqual(run.decided(0), ["succeeded", [2, 4]])
  })

  it("fails as soon as fewer than n calls can succeed, and names the failures (X2)", () => {
    const run = open({ quorum: 2, of: ["call", "call", "call"] })
    run.step(failure(1))
    assert.deepStrictEqual(run.step(failure(3)), ["decided 0", "stop 2 by 0"])
    assert.deepStrictEqual(run.decided(0), ["failed", [1, 3]])
  })

  it("counts exactly n successes if one instant brings more: earlier ones first, then in plan order", () => {
    const run = open({ quorum: 2, of: ["call", "call", "call", "call"] })
    run.step(success(4))
    run.step(success(3), success(2), success(1))
    assert.deepStrictEqual(run.decided(0), ["succeeded", [1, 4]])
    assert.deepStrictEqual(
      [1, 2, 3, 4].map((call) => Decision.used(run.state, call)),
      [true, false, false, true]
    )
  })

  it("succeeds if an instant brings enough successes, whatever fails beside them", () => {
    const run = open({ quorum: 1, of: ["call", "call"] })
    run.step(failure(1), success(2))
    assert.deepStrictEqual(run.decided(0), ["succeeded", [2]])
  })

  it("with atLeast, waits for the last call although n are out of reach, and counts every success", () => {
    const run = open({ quorum: 3, atLeast: 1, of: ["call", "call", "call", "call"] })
    assert.deepStrictEqual(run.step(failure(1), failure(2)), [])
    assert.deepStrictEqual(run.step(success(4)), [])
    assert.deepStrictEqual(run.step(success(3)), ["decided 0"])
    assert.deepStrictEqual(run.decided(0), ["succeeded", [3, 4]])
  })

  it("with atLeast, stops the rest at the nth success", () => {
    const run = open({ quorum: 2, atLeast: 1, of: ["call", "call", "call"] })
    assert.deepStrictEqual(run.step(success(1), success(3)), ["decided 0", "stop 2 by 0"])
  })

  it("with atLeast, fails as soon as that is out of reach", () => {
    const run = open({ quorum: 3, atLeast: 2, of: ["call", "call", "call"] })
    assert.deepStrictEqual(run.step(failure(1), failure(3)), ["decided 0", "stop 2 by 0"])
    assert.deepStrictEqual(run.decided(0), ["failed", [1, 3]])
  })

  it("with atLeast 0, succeeds at once without children", () => {
    assert.deepStrictEqual(open({ quorum: 1, atLeast: 0, of: [] }).decided(0), ["succeeded", []])
  })

  it("with agree, waits for n answers that agree", () => {
    const votes = [0, 7, 8, 7, 8]
    const run = open(
      { quorum: 2, of: ["call", "call", "call", "call"], agree: true },
      {
        agrees: (_quorum, a, b) => votes[a] === votes[b]
      }
    )
    run.step(success(1))
    assert.deepStrictEqual(run.step(success(2)), [], "two, but they differ")
    assert.deepStrictEqual(run.step(success(3)), ["decided 0", "stop 4 by 0"])
    assert.deepStrictEqual(run.decided(0), ["succeeded", [1, 3]])
  })

  it("with agree, adds a value to the first group in the plan that is close enough, in whatever order the groups began", () => {
    const values = [NaN, 0, 4, 8, 2]
    const agrees = (_: number, a: number, b: number) => Math.abs(values[a]! - values[b]!) <= 2
    for (const order of [
      [1, 2, 3],
      [1, 3, 2],
      [2, 1, 3],
      [2, 3, 1],
      [3, 1, 2],
      [3, 2, 1]
    ]) {
      const run = open({ quorum: 2, agree: true, of: ["call", "call", "call", "call"] }, { agrees })
      for (const call of [...order, 4]) run.step(success(call))
      assert.deepStrictEqual(run.decided(0), ["succeeded", [1, 4]], order.join())
    }
  })

  it("with agree, groups the successes of one instant in plan order, although inner nodes decide after calls", () => {
    // the first child is close to both others, which are not close to each other
    const agrees = (_: number, a: number, b: number) => a === 1 || b === 1
    const run = open({ quorum: 3, agree: true, of: [{ atomic: "call" }, "call", "call"] }, { agrees })
    run.step(success(2), success(3), success(4))
    assert.deepStrictEqual(run.decided(0), ["succeeded", [1, 3, 4]])
  })

  it("with agree, fails as soon as n answers can no longer agree", () => {
    const run = open({ quorum: 2, of: ["call", "call", "call"], agree: true }, { agrees: () => false })
    run.step(success(1))
    run.step(success(2))
    assert.deepStrictEqual(run.step(success(3)), ["decided 0"])
    assert.deepStrictEqual(run.decided(0), ["failed", [1, 2, 3]])
  })

  it("with agree, fails at once if agree throws, although n answers could still agree", () => {
    const run = open({ quorum: 2, of: ["call", "call", "call"], agree: true }, { agrees: () => undefined })
    run.step(success(1))
    assert.deepStrictEqual(run.step(success(2)), ["decided 0", "stop 3 by 0"])
    assert.deepStrictEqual(run.decided(0), ["failed", [1, 2]])
  })

  it("with agree, takes the group that comes first in the plan if two are complete in one instant", () => {
    const votes = [0, 7, 8, 8, 7]
    const run = open(
      { quorum: 2, of: ["call", "call", "call", "call"], agree: true },
      {
        agrees: (_quorum, a, b) => votes[a] === votes[b]
      }
    )
    run.step(success(3), success(2), success(4), success(1))
    assert.deepStrictEqual(run.decided(0), ["succeeded", [1, 4]])
  })

  it("with agree, keeps the first group if a later one catches up in the same instant", () => {
    const agrees = (_: number, a: number, b: number) => a % 2 === b % 2
    const run = open({ quorum: 2, of: ["call", "call", "call", "call"], agree: true }, { agrees })
    run.step(success(1), success(2), success(3), success(4))
    assert.deepStrictEqual(run.decided(0), ["succeeded", [1, 3]])
  })

  it("with agree, compares a value only with its candidate groups, and fails if that throws", () => {
    const decide = (agrees: Decision.Program["agrees"]) => {
      // the last call has two candidates, and the others have none
      const listCandidateGroups = (_: number, child: number) => (child === 4 ? [2, 3] : [])
      const run = open(
        { quorum: 2, of: ["call", "call", "call", "call", "call"], agree: true },
        { agrees, listCandidateGroups }
      )
      for (const call of [1, 2, 3, 4]) run.step(success(call))
      return run.decided(0)
    }
    assert.deepStrictEqual(
      decide(() => true),
      ["succeeded", [2, 4]]
    )
    assert.deepStrictEqual(
      decide((_, group) => group === 3),
      ["succeeded", [3, 4]]
    )
    assert.strictEqual(decide(() => false)[0], undefined)
    assert.strictEqual(decide(() => undefined)[0], "failed")
  })
})

describe("firstSuccess", () => {
  it("succeeds with the first success, and stops the other children", () => {
    const run = open({ first: ["call", "call", "call"] })
    run.step(failure(1))
    assert.deepStrictEqual(run.step(success(3)), ["decided 0", "stop 2 by 0"])
    assert.deepStrictEqual(run.decided(0), ["succeeded", [3]])
  })

  it("continues after a failure if a retry has found that an effect in doubt never happened", () => {
    const run = open({ first: ["call", "call"] })
    run.step(retry(1, "stuck"))
    run.step(timer("retryDue", 1))
    run.step(failure(1, "no"))
    run.step(success(2))
    assert.deepStrictEqual(run.decided(0), ["succeeded", [2]])
  })

  it("succeeds if one child succeeds and another fails in the same instant, even with an effect that cannot be undone", () => {
    const run = open({ first: ["call", "call"] })
    run.step(failure(1, "stuck"), success(2))
    assert.deepStrictEqual(run.decided(0), ["succeeded", [2]])
  })

  it("takes the first child of the plan if two succeed in one instant", () => {
    const run = open({ first: ["call", "call"] })
    run.step(success(2), success(1))
    assert.deepStrictEqual(run.decided(0), ["succeeded", [1]])
  })

  it("fails when all children have failed", () => {
    const run = open({ first: ["call", "call"] })
    run.step(failure(2))
    run.step(failure(1))
    assert.deepStrictEqual(run.decided(0), ["failed", [1, 2]])
  })

  it("fails as soon as a failed child has an effect that cannot be undone, even while others run", () => {
    const run = open({ first: ["call", "call"] })
    assert.deepStrictEqual(run.step(failure(1, "stuck")), ["decided 0", "stop 2 by 0"])
    assert.deepStrictEqual(run.decided(0), ["failed", [1]])
  })

  it("with a stagger, starts the next child when the timer elapses or a child fails, and then restarts the timer", () => {
    const run = open({ first: ["call", "call", "call", "call"], stagger: "timed" })
    assert.deepStrictEqual(run.opened, ["arm stagger 0", "queued 1", "start 1"])
    assert.deepStrictEqual(run.step(timer("stagger", 0)), ["queued 2", "arm stagger 0", "start 2"])
    assert.deepStrictEqual(run.step(failure(2)), ["queued 3", "arm stagger 0", "start 3"])
    assert.deepStrictEqual(run.step(failure(1)), ["queued 4", "start 4"], "none is left to be staggered")
    assert.deepStrictEqual(run.step(failure(3)), [])
    assert.deepStrictEqual(run.step(success(4)), ["decided 0"])
  })

  it("with an infinite stagger, starts the next child only when all calls of the failed one have ended", () => {
    const run = open({ first: [{ all: ["call", "call"] }, "call"], stagger: "infinite" })
    assert.deepStrictEqual(run.opened, ["queued 2", "queued 3", "start 2", "start 3"])
    assert.deepStrictEqual(run.step(failure(2)), ["decided 1", "stop 3 by 1"])
    assert.deepStrictEqual(run.step(failure(3)), ["queued 4", "start 4"])
  })

  it("with an infinite stagger, fails if a failed child has acted by the time it has drained, and cannot be undone", () => {
    const run = open({ first: [{ all: ["call", "call"] }, "call"], stagger: "infinite" })
    run.step(failure(2))
    assert.deepStrictEqual(run.step(success(3, "stuck")), ["decided 0", "drop 4 by 0"])
    assert.deepStrictEqual(run.decided(0), ["failed", [1]])
  })

  it("with an infinite stagger, continues after a reader that was left behind, but not after a call that may have acted", () => {
    const reader = open({ first: ["call", "call"], stagger: "infinite" })
    assert.deepStrictEqual(reader.step(leftBehind(1)), ["queued 2", "start 2"])
    const actor = open({ first: ["call", "call"], stagger: "infinite" })
    assert.deepStrictEqual(actor.step(leftBehind(1, "stuck")), ["decided 0", "drop 2 by 0"])
  })
})

describe("settled", () => {
  it("succeeds when its child has decided, even if that failed and stopped the rest below it", () => {
    const run = open({ all: [{ settled: { all: ["call", "call"] } }, "call"] })
    assert.deepStrictEqual(run.step(failure(3)), ["decided 2", "stop 4 by 2", "decided 1"])
    assert.deepStrictEqual(run.decided(1), ["succeeded", [2]])
    assert.strictEqual(run.decided(0)[0], undefined, "its sibling is not touched")
  })
})

describe("deadline", () => {
  it("decides as its child does", () => {
    const run = open({ deadline: "call" })
    assert.deepStrictEqual(run.opened, ["deadline 0", "queued 1", "start 1"])
    run.step(success(1))
    assert.deepStrictEqual(run.decided(0), ["succeeded", [1]])
  })

  it("fails the undecided calls below it; then each node applies its own rule, from the bottom up", () => {
    const run = open({ deadline: { all: [{ quorum: 1, of: ["call", "call"] }, "call"] } })
    run.step(success(3))
    assert.deepStrictEqual(run.step(timer("deadline", 0)), ["stop 5 by 0", "decided 1", "decided 0"])
    assert.deepStrictEqual(
      [run.decided(2)[0], run.decided(1), run.decided(0)],
      ["succeeded", ["failed", "deadline"], ["failed", "deadline"]]
    )
    assert.strictEqual(Decision.verdict(run.state, 5), "failed")
  })

  it("skips children that have not been started, so that they cannot succeed any more", () => {
    const run = open({ deadline: { first: ["call", { all: ["call"] }], stagger: "infinite" } })
    const asked = run.step(timer("deadline", 0))
    assert.deepStrictEqual(
      asked,
      ["stop 2 by 0", "drop 4 by 0", "decided 3", "decided 1", "decided 0"].sort(
        (a, b) => asked.indexOf(a) - asked.indexOf(b)
      )
    )
    assert.deepStrictEqual([run.decided(3)[0], run.decided(1)[0]], ["skipped", "failed"])
    assert.notInclude(asked.join(), "start")
  })

  it("does not fail a node that only waits for advisories", () => {
    const run = open({ deadline: { all: ["call", { advisory: "call" }] } })
    run.step(success(2))
    run.step(timer("deadline", 0))
    assert.deepStrictEqual([run.decided(3), run.decided(0)[0]], [["none", "deadline"], "succeeded"])
  })

  it("still counts an answer of the same instant, and applies an inner deadline before an outer one", () => {
    const run = open({ deadline: "call" })
    run.step(timer("deadline", 0), success(1))
    assert.strictEqual(run.decided(0)[0], "succeeded")
    const nested = open({ deadline: { first: [{ deadline: "call" }, "call"], stagger: "infinite" } })
    nested.step(timer("deadline", 0), timer("deadline", 2))
    assert.deepStrictEqual([nested.decided(2), nested.decided(0)[0]], [["failed", "deadline"], "failed"])
  })
})

describe("permits, retries and stops", () => {
  it("calls get permits in the order of the queue; a stopping call keeps its permit, one that is left behind returns it", () => {
    const run = open({ all: [{ settled: "call" }, { settled: "call" }, { settled: "call" }] }, { concurrency: 1 })
    assert.deepStrictEqual(run.opened, ["queued 2", "queued 4", "queued 6", "start 2"])
    assert.deepStrictEqual(run.step(timer("timeout", 2)), ["stop 2 by 2"])
    assert.deepStrictEqual(run.step(leftBehind(2)), ["decided 1", "start 4"])
    assert.deepStrictEqual(run.step(success(4)), ["decided 3", "start 6"])
  })

  it("a retry returns its permit, and joins the end of the permit queue", () => {
    const run = open({ all: ["call", "call"] }, { concurrency: 1 })
    assert.deepStrictEqual(run.step(retry(1)), ["start 2"])
    assert.deepStrictEqual(run.step(timer("retryDue", 1)), ["queued 1"])
    assert.deepStrictEqual(run.step(success(2)), ["start 1"])
    assert.deepStrictEqual(run.step(success(1)), ["decided 0"])
  })

  it("a stop prevents everything that would start in the same instant: a retry, a queued call, the next rival", () => {
    const due = open({ all: ["call", "call"] }, { concurrency: 1 })
    due.step(retry(1))
    assert.deepStrictEqual(due.step(timer("retryDue", 1), stop, success(2)).slice(-2), ["decided 0", "drop 1 by -1"])
    const race = open({ first: ["call", "call"], stagger: "timed" })
    const asked = race.step(stop, timer("stagger", 0))
    assert.notInclude(asked.join(), "start")
    assert.strictEqual(race.decided(0)[0], "stopped")
  })

  it("a stop comes after the results and timers of its instant: a root that they decide stays decided", () => {
    const run = open({ all: ["call", "call"] })
    run.step(stop, success(1), success(2))
    assert.strictEqual(run.decided(0)[0], "succeeded")
    const late = open({ deadline: "call" })
    late.step(stop, timer("deadline", 0))
    assert.deepStrictEqual(late.decided(0), ["failed", "deadline"])
  })

  it("a call fails if its retry is given up, unless the next attempt is already due", () => {
    const gaveUp = (node: number): Decision.Event => ({ type: "gaveUp", node })
    const run = open({ all: ["call", "call"] })
    run.step(retry(1), retry(2))
    run.step(timer("retryDue", 1))
    assert.deepStrictEqual(run.step(gaveUp(1)), [])
    assert.deepStrictEqual(run.step(gaveUp(2)), ["decided 0", "stop 1 by 0"])
    assert.deepStrictEqual([Decision.verdict(run.state, 2), Decision.phase(run.state, 2)], ["failed", "ended"])
  })

  it("a plan is abandoned once its owner is gone, but not after a mere stop", () => {
    const run = open("call")
    run.step(stop)
    assert.isFalse(Decision.isAbandoned(run.state))
    run.step({ type: "abandoned", node: 0 })
    assert.isTrue(Decision.isAbandoned(run.state))
  })

  it("a plan that opens without starts leaves them to the next instant", () => {
    const state = Decision.make({ nodes: toNodes("call"), concurrency: 1, agrees: () => true })
    const commands: Array<string> = []
    Decision.open(state, recorder(commands), false)
    assert.deepStrictEqual(commands, ["queued 0"])
    Decision.step(state, [], recorder(commands))
    assert.deepStrictEqual(commands, ["queued 0", "start 0"])
  })

  it("calls that do not fit into one instant start in the next", () => {
    const { startsPerInstant } = Decision
    const run = open(
      { all: Array.from({ length: startsPerInstant + 1 }, () => "call" as const) },
      { concurrency: Infinity }
    )
    assert.strictEqual(Decision.live(run.state), startsPerInstant)
    assert.isTrue(Decision.canStartMore(run.state))
    assert.deepStrictEqual(run.step(), [`start ${startsPerInstant + 1}`])
    assert.isFalse(Decision.canStartMore(run.state))
  })

  it("a timeout stops the attempt, and decides nothing until the attempt has ended", () => {
    const run = open("call")
    assert.deepStrictEqual(run.step(timer("timeout", 0)), ["stop 0 by 0"])
    assert.strictEqual(run.decided(0)[0], undefined)
    assert.deepStrictEqual(run.step(timer("timeout", 0)), [], "once")
    run.step(failure(0))
    assert.strictEqual(Decision.verdict(run.state, 0), "failed")
  })
})
