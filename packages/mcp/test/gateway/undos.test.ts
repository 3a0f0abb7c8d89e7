/**
 * The gateway says which changes remain, even if a handler undoes some of them in a fan-out of its own.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { connect, textOf } from "./host.ts"
import { withoutLateRequests } from "../../../core/test/lateRequests.ts"

const hold = (undo: Effect.Effect<void, string> = Effect.void) =>
  Plan.effect(Effect.void, Contract.compensable({ compensate: () => undo }))
const clerk = (name: string, plan: Plan.Plan<unknown, unknown>) =>
  Tool.make(name, {
    contract: Contract.compensable({ compensate: "atCommit" }),
    handler: () => Effect.as(Effect.orDie(Fanout.run(plan)), "booked")
  })

/** Holds two seats, and releases the second. */
const Race = clerk("race", Plan.firstSuccess({ a: hold(), b: hold() }))
const Stuck = clerk("stuck", Plan.firstSuccess({ a: hold(), b: hold(Effect.fail("closed")) }))
const lost = Plan.effect(Effect.fail("reset"), Contract.irreversible)
const Unsure = clerk("unsure", Plan.all({ mail: Plan.settled(lost) }))
const Hangs = Tool.make("hangs", {
  contract: Contract.compensable({ compensate: () => Effect.void }),
  handler: () => Effect.never
})
const Fails = Tool.make("fails", {
  contract: Contract.readOnly,
  handler: () => Effect.andThen(Effect.repeat(Effect.yieldNow, { times: 200 }), Effect.die("sold out"))
})
const tools = [Race, Stuck, Unsure, Hangs, Fails]

const withoutRunId = (text: string) => text.replace(/run_\w+/g, "run")
const lineOf = Effect.fnUntraced(function* (plan: object) {
  const { fanout } = yield* connect(tools)
  return withoutRunId(textOf(yield* fanout(plan)).split("\n")[1]!)
})
const alone = (call: string) => ({ all: [{ id: "x", call }] })
const failing = (call: string) => ({ all: [...alone(call).all, { id: "y", call: "fails" }] })

describe("a call in a plan", () => {
  it.effect("is not reported as undone if it undid only its own surplus", () =>
    Effect.gen(function* () {
      assert.strictEqual(yield* lineOf(alone("race")), "/x (race): succeeded")
    })
  )

  it.effect("is reported as undone only if no change remains", () =>
    Effect.gen(function* () {
      const unused = "/x (race): succeeded, but its value was not used"
      assert.strictEqual(yield* lineOf(failing("race")), `${unused}; some of its effects were undone, but not all`)
      assert.strictEqual(yield* lineOf({ atomic: failing("race") }), `${unused}; its effects were undone`)
    })
  )

  it.effect("is not reported as without an effect if its effect was undone", () =>
    Effect.gen(function* () {
      assert.strictEqual(
        yield* lineOf({ atomic: failing("hangs") }),
        '/x (hangs): cancelled; its effect was undone; stopped: "an essential call failed"'
      )
    }).pipe(withoutLateRequests)
  )
})

describe("a single call that succeeded", () => {
  const textsOf = Effect.fnUntraced(function* (name: string) {
    const { call } = yield* connect(tools)
    const { content, isError } = yield* call(name)
    assert.isUndefined(isError)
    return content.map((part) => withoutRunId(textOf({ content: [part] })))
  })

  it.effect("returns only its value if its own undo succeeded", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* textsOf("race"), ["booked"])
    })
  )

  it.effect("adds a warning to its value if an undo failed, or if a change is in doubt", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* textsOf("stuck"), [
        "booked",
        'stuck: succeeded; one of its effects could not be undone: "closed": check what happened, and tell the person'
      ])
      assert.deepStrictEqual(yield* textsOf("unsure"), [
        "booked",
        "unsure: succeeded; one of its effects is in doubt: check what happened, and tell the person"
      ])
    })
  )
})
