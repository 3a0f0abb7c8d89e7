/**
 * Every fault of a plan says what is wrong, with the numbers, and what to do.
 */
import { assert, describe, it } from "@effect/vitest"
import { type Budget, Contract, Fanout, Plan, PlanDocument, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { good, plan, tools } from "../documents.ts"

const child = (id: string, node: object = good) => ({ id, ...node })
const write = { call: "write" }

const messagesOf = (self: Effect.Effect<unknown, unknown>) =>
  Effect.map(Effect.flip(self), (error) =>
    (error as { readonly faults: ReadonlyArray<{ readonly message: string }> }).faults.map(({ message }) => message)
  )

describe("the message for a faulty plan document", () => {
  const duration = 'write milliseconds, or text such as "2 seconds"'
  const keys = '"call", "all", "quorum", "firstSuccess", "advisory", "settled", "atomic", "deadline"'
  const cases: ReadonlyArray<readonly [document: unknown, message: string]> = [
    [{ toolscope: 2, plan: good }, "unsupported plan format version 2: write 1"],
    [plan(7), "expected a node, got 7"],
    [plan({}), `a node needs exactly one of the keys ${keys}; this one has none`],
    [plan({ all: [], quorum: 1 }), `a node needs exactly one of the keys ${keys}; this one has "all" and "quorum"`],
    [plan({ ...good, retries: 3 }), "Unknown key"],
    [plan({ call: "reed" }), 'unknown tool "reed"; available: "read", "write"'],
    [plan({ all: [good] }), "missing id: every child needs one"],
    [plan({ all: [{ ...good, id: 7 }] }), "id must be a string, got 7"],
    [plan({ all: [child("")] }), "id must be 1 to 128 characters long, got 0"],
    [plan({ all: [child("a/b")] }), 'id "a/b" must not contain "/", which separates the ids of a path'],
    [plan({ all: [child("constructor")] }), 'id "constructor" is reserved by JavaScript: rename it'],
    [plan({ all: [child("a"), child("a")] }), 'two siblings have the id "a": rename one'],
    [plan({ quorum: 3, of: [child("a"), child("b")] }), "quorum must be between 1 and 2, got 3"],
    [plan({ quorum: 1.5, of: [child("a"), child("b")] }), "quorum must be a whole number between 1 and 2, got 1.5"],
    [plan({ quorum: 2, of: [child("a")] }), "quorum must be 1, got 2"],
    [plan({ quorum: 1, of: [] }), "quorum needs at least one child"],
    [plan({ firstSuccess: [] }), "firstSuccess needs at least one child"],
    [plan({ advisory: good }), "advisory is allowed only directly under all: move it there, or use settled"],
    [
      plan({ quorum: 1, agree: true, of: [child("a", { settled: good })] }),
      "the quorum at /plan cannot compare outcomes, which are final only when the fan-out ends: remove agree or settled"
    ],
    [plan({ ...good, timeout: "soon" }), `invalid duration "soon": ${duration}`],
    [plan({ ...good, timeout: "-1 second" }), "duration must be 0 ms or more, got -1000"],
    [plan(good, { drain: "Infinity" }), "drain must be finite: otherwise the fan-out might never return"],
    [plan(good, { concurrency: 0 }), "concurrency must be a whole number of at least 1, got 0"],
    [plan({ ...good, retry: -1 }), "retry must be a whole number of at least 0, got -1"],
    [
      plan({ ...write, retry: 1 }),
      'the contract of "write" forbids retries (repeat is "never", and a failed attempt may have acted): remove retry or correct the contract'
    ],
    [
      plan({ firstSuccess: [child("a", write), child("b")] }),
      '"write" cannot be undone, so the firstSuccess at /plan must not run it beside other calls: set its stagger to "infinity", or add compensate to the contract'
    ],
    [
      plan({ atomic: write }),
      '"write" cannot be undone, but the node at /plan may have to undo it: add compensate to the contract, or move the call elsewhere'
    ],
    [plan(good, { budget: 7 }), "budget must be an object, got 7"],
    [plan(good, { budget: { costs: 7 } }), "costs must be an object, got 7"],
    [plan(good, { budget: { usd: 1 } }), 'unknown limit usd: put named costs into "costs"'],
    [plan(good, { budget: { calls: 0.5 } }), "calls must be a whole number of at least 0, got 0.5"],
    [plan(good, { budget: { costs: { usd: -1 } } }), "usd must be a number of at least 0, got -1"],
    [plan(good, { budget: { costs: { calls: 1 } } }), 'calls is reserved: write it beside "costs", not inside']
  ]
  for (const [document, message] of cases) {
    it.effect(message, () =>
      Effect.gen(function* () {
        assert.deepStrictEqual(yield* messagesOf(PlanDocument.decode(document, tools)), [message])
      })
    )
  }

  it.effect("names the tool that was passed twice, or says that no tools are available", () =>
    Effect.gen(function* () {
      const twice = PlanDocument.decode(plan(good), [...tools, tools[0]!])
      assert.deepStrictEqual(yield* messagesOf(twice), [
        'two tools are named "read": rename one, or pass each tool once'
      ])
      assert.deepStrictEqual(yield* messagesOf(PlanDocument.decode(plan(good), [])), [
        'unknown tool "read": no tools are available'
      ])
    })
  )
})

describe("the message for a faulty plan in code", () => {
  const call = Plan.effect(Effect.succeed(1), Contract.readOnly)
  const costing = (cost: Budget.Amounts | (() => Budget.Amounts)) =>
    Plan.call(Tool.make("ask", { contract: Contract.readOnly, cost, handler: () => Effect.succeed(1) }))
  const cases: ReadonlyArray<readonly [plan: Plan.Plan<unknown, unknown>, message: string]> = [
    [Plan.all([costing({}), costing({})]), 'two tools are named "ask": rename one, or pass each tool once'],
    [
      Plan.all({ "1": call }),
      'id "1" looks like an integer, and JavaScript moves such keys to the front: rename it, or pass an array'
    ],
    [
      Plan.all({ __proto__: { a: call } } as never),
      'children must be a plain object or an array, and "__proto__" cannot be an id'
    ],
    [
      Plan.effect(Effect.succeed(1), Contract.make({ effect: "additive", compensate: "atCommit" })),
      'the contract of "custom" contradicts itself: compensate "atCommit" requires commit "marked"'
    ],
    [costing({ usd: NaN }), 'cost of "ask": usd must be a finite number of at least 0, got NaN'],
    [costing({ attempts: 1 }), 'cost of "ask": attempts is reserved: Toolscope counts it itself'],
    [costing(5 as never), 'cost of "ask": cost must be an object such as { usd: 0.02 }, got 5'],
    [
      costing(() => {
        throw new Error("no price list")
      }),
      'cost of "ask": the function threw: no price list'
    ]
  ]
  for (const [plan, message] of cases) {
    it.effect(message, () =>
      Effect.gen(function* () {
        assert.deepStrictEqual(yield* messagesOf(Fanout.run(plan)), [message])
      })
    )
  }

  it.effect("says how much of the budget is used, and how much more the plan needs", () =>
    Effect.gen(function* () {
      const run = Fanout.run(Plan.all([call, call, call]), { budget: { attempts: 2 } })
      assert.deepStrictEqual(yield* messagesOf(run), [
        "budget exceeded: 2 of 2 attempts used, 1 more needed; raise the limit or plan less"
      ])
    })
  )

  it.effect("names each wrong setting of a session", () =>
    Effect.gen(function* () {
      const make = Session.make({ limits: { concurrency: 0, tools: { search: 0.5 } }, loop: 0, retryRatio: -1 })
      assert.deepStrictEqual(yield* messagesOf(Effect.scoped(make)), [
        "concurrency must be a whole number of at least 1, got 0",
        "search must be a whole number of at least 1, got 0.5",
        "loop must be a whole number of at least 1, got 0",
        "retryRatio must be a number of at least 0, got -1"
      ])
    })
  )

  it.effect("says whether the plan or the settings are faulty, and counts the faults", () =>
    Effect.gen(function* () {
      const ofPlan = yield* Effect.flip(Fanout.run(Plan.quorum(1, []), { drain: "soon" as never }))
      assert.match(ofPlan.message, /^the plan has 2 faults:\n {2}\/drain: BadDuration: /)
      const ofSettings = yield* Effect.flip(Fanout.run(call, { concurrency: 0 }))
      assert.match(ofSettings.message, /^the settings have a fault:\n {2}\/concurrency: BadSetting: /)
    })
  )
})
