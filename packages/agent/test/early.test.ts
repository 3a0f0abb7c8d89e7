/**
 * The option `early`: which calls start while the model still writes.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Attempt, Contract, Fanout, Plan, Tool } from "@toolscope/core"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { Tool as AiTool, Toolkit } from "effect/ai"
import { scaled } from "../../../scripts/vitest/effort.ts"
import { answer, finish, makeWorld, modelOf, played, watch, writes } from "./early.ts"
import { resultsIn, resultsOf } from "./support.ts"

describe("a read starts when its parameters are complete", () => {
  it.effect("and the turn uses its answer", () =>
    Effect.gen(function* () {
      const { did, Read } = makeWorld()
      const calls = answer(["a", "read", { as: "a", takes: 500 }], ["b", "read", { as: "b", takes: 50 }])
      const { end, events, time } = yield* watch({ tools: [Read] }, calls)
      assert.deepStrictEqual(did, ["100 a starts", "200 b starts"])
      assert.deepStrictEqual(events, [
        "100 Started a",
        "200 Started b",
        "300 Called",
        "300 Settled b Succeeded",
        "600 Settled a Succeeded"
      ])
      assert.strictEqual(time, 600)
      assert.deepStrictEqual(
        resultsIn(end.history).map(({ result }) => result),
        ["a is done", "b is done"]
      )
      assert.deepStrictEqual(
        end.reports[0]!.calls.map(({ attempts, startedAt }) => [attempts, startedAt]),
        [
          [1, 100],
          [1, 200]
        ]
      )
    })
  )

  it.effect("only with the option", () =>
    Effect.gen(function* () {
      const { did, Read } = makeWorld()
      yield* watch({ tools: [Read], early: false }, answer(["a", "read"]))
      assert.deepStrictEqual(did, ["200 read starts"])
    })
  )

  it.effect("also if the provider delivers whole calls", () =>
    Effect.gen(function* () {
      const { did, Read } = makeWorld()
      const model = ScriptedModel.layer([
        [
          { call: "read", after: 100 },
          { call: "read", after: 300 }
        ],
        "Done."
      ])
      yield* played(Effect.provide(Agent.run({ prompt: "Go", tools: [Read], early: true }), model))
      assert.deepStrictEqual(did, ["100 read starts", "400 read starts"])
    })
  )

  it.effect("with the names and the key that it would have had, even if the provider repeats its ids", () =>
    Effect.gen(function* () {
      const seen: Array<unknown> = []
      const Who = Tool.make("who.am.i", {
        contract: Contract.readOnly,
        handler: () =>
          Effect.map(Effect.zip(Attempt.current, Clock.currentTimeMillis), ([attempt, time]) => {
            const { call, epoch, idempotencyKey, runId } = attempt
            seen.push([time, call, epoch, runId, idempotencyKey])
          })
      })
      const same = answer(["x", "who_am_i"])
      const { end } = yield* watch({ tools: [Who] }, same, same)
      const [first, second] = end.reports.map(({ runId }) => runId)
      assert.deepStrictEqual(seen, [
        [100, "/x", 2, first, `${first}/x#0`],
        [300, "/x_2", 4, second, `${second}/x_2#0`]
      ])
    })
  )

  it.effect("once, if the provider gives several calls one id, or delivers one twice", () =>
    Effect.gen(function* () {
      const { did, Read } = makeWorld()
      const streamed = ["one", "two"].flatMap((as) => writes("x", "read", { as }))
      const whole = ["one", "two", "two"].map((as) => ({ type: "tool-call", id: "x", name: "read", params: { as } }))
      yield* watch({ tools: [Read] }, [...streamed, ...whole.slice(0, 2), 100, finish()], [...whole, 100, finish()])
      assert.deepStrictEqual(did, ["0 one starts", "0 two starts", "100 one starts", "100 two starts"])
    })
  )

  it.effect("under a budget that does not count it", () =>
    Effect.gen(function* () {
      const { did, Read } = makeWorld()
      const session = { budget: { costs: { tokens: 100 }, wallClock: 5_000 } }
      yield* watch({ tools: [Read], session }, answer(["a", "read"]))
      assert.deepStrictEqual(did, ["100 read starts"])
    })
  )

  it.effect("in a sub-agent, within the concurrency of its caller", () =>
    Effect.gen(function* () {
      const { did, Read, running } = makeWorld()
      const inner = answer(["a", "read", { as: "a", takes: 500 }], ["b", "read", { as: "b", takes: 500 }])
      const Scout = Agent.asTool("scout", { tools: [Read], early: true, languageModel: modelOf(inner) })
      const outer = answer(["s", "scout", { task: "Look" }])
      const { end } = yield* watch({ tools: [Scout], fanout: { concurrency: 2 } }, outer)
      // the model of the sub-agent holds the other permit until 500
      assert.deepStrictEqual(did, ["300 a starts", "500 b starts"])
      assert.strictEqual(running.most, 2)
      assert.strictEqual(resultsOf(end)["s"]!.result, "Done.")
    })
  )
})

describe("a call waits for the whole answer", () => {
  const startsOf = (
    options: (world: ReturnType<typeof makeWorld>) => Agent.Options<any>,
    steps = answer(["a", "read"])
  ) =>
    Effect.gen(function* () {
      const world = makeWorld()
      yield* watch(options(world), steps)
      return world.did
    })

  it.effect("if it writes, or follows a write", () =>
    Effect.gen(function* () {
      const calls = answer(["a", "read", { as: "a" }], ["b", "write"], ["c", "read", { as: "c" }])
      const did = yield* startsOf(({ Read, Write }) => ({ tools: [Read, Write] }), calls)
      assert.deepStrictEqual(did, ["100 a starts", "400 write starts", "400 c starts"])
    })
  )

  it.effect.each([
    ["a write whose parameters are still coming", [{ type: "tool-params-start", id: "w", name: "write" }]],
    ["a plan of the model", writes("p", "fanout", { plan: { all: [] } })],
    ["a call that the provider runs", [{ type: "tool-params-start", id: "p", name: "shell", providerExecuted: true }]]
  ] as const)("if it follows %s", ([, before]) =>
    Effect.gen(function* () {
      const steps = [...before, ...answer(["a", "read"])]
      assert.notInclude(yield* startsOf(({ Read, Write }) => ({ tools: [Read, Write] }), steps), "100 read starts")
    })
  )

  const deciders: Record<string, Partial<Agent.Options<any>>> = {
    "a plan of the application": { plan: (calls) => Plan.all(calls.map(({ plan }) => plan)) },
    "a budget of calls": { session: { budget: { calls: 10 } } },
    "a budget for its cost": { session: { budget: { costs: { usd: 10 } } }, model: { charge: () => ({ usd: 0 }) } },
    "a budget of the turn": { fanout: { budget: { calls: 10 } } },
    "a limit of the session": { session: { limits: { concurrency: 5 } } },
    "a limit of its tool": { session: { limits: { tools: { read: 5 } } } }
  }
  it.effect.each(Object.keys(deciders))("under %s", (name) =>
    Effect.gen(function* () {
      const did = yield* startsOf(({ tool }) => ({ tools: [tool("read", { cost: { usd: 1 } })], ...deciders[name] }))
      assert.deepStrictEqual(did, ["200 read starts"])
    })
  )

  it.effect("if the session has no fan-out left for the turn", () =>
    Effect.gen(function* () {
      assert.isEmpty(yield* startsOf(({ Read }) => ({ tools: [Read], session: { budget: { cohorts: 1 } } })))
    })
  )

  it.effect("if its tool or the turn wants an approval, which holds back no later read", () =>
    Effect.gen(function* () {
      const calls = answer(["a", "secret"], ["b", "read", { as: "b" }], ["c", "read", { as: "c" }])
      const fanout = { approval: (params: any) => params.as === "b" }
      const did = yield* startsOf(
        ({ Read, tool }) => ({ tools: [Read, tool("secret", { approval: "always" })], fanout }),
        calls
      )
      assert.deepStrictEqual(did, ["300 c starts"])
    })
  )

  it.effect("if the caller of its sub-agent wants an approval", () =>
    Effect.gen(function* () {
      const did = yield* startsOf(
        ({ Read }) => ({
          tools: [Agent.asTool("scout", { tools: [Read], early: true, languageModel: modelOf(answer(["a", "read"])) })],
          fanout: { approval: "always" }
        }),
        answer(["s", "scout", { task: "Look" }])
      )
      assert.isEmpty(did)
    })
  )

  it.effect("if the rule of a toolkit may read the conversation", () =>
    Effect.gen(function* () {
      const { did, note } = makeWorld()
      const needsApproval = (_: unknown, { messages }: any) => messages.length > 3
      const Look = AiTool.make("look", { success: Schema.Void, needsApproval }).annotate(AiTool.Readonly, true)
      const kit = Toolkit.make(Look)
      const agent = Agent.run({ prompt: "Go", tools: kit, early: true })
      const model = modelOf(answer(["a", "look"]), answer(["b", "look"]))
      const end = yield* played(Effect.provide(agent, Layer.merge(model, kit.toLayer({ look: () => note("looks") }))))
      assert.deepStrictEqual([end._tag, ...did], ["Suspended", "200 looks"])
    })
  )

  it.effect("if it is a tool made of tools", () =>
    Effect.gen(function* () {
      const composite = (Read: Tool.Any) =>
        Tool.composite("both", { tools: [Read], handler: () => Fanout.run(Plan.call(Read, {} as never)) })
      const did = yield* startsOf(({ Read }) => ({ tools: [composite(Read)] }), answer(["a", "both"]))
      assert.deepStrictEqual(did, ["200 read starts"])
    })
  )

  it.effect("if its parameters do not fit, and then never runs", () =>
    Effect.gen(function* () {
      assert.isEmpty(yield* startsOf(({ Read }) => ({ tools: [Read] }), answer(["a", "read", { takes: "long" }])))
    })
  )

  it.effect("if the session refuses it as a loop", () =>
    Effect.gen(function* () {
      let runs = 0
      const Fails = Tool.make("fails", {
        contract: Contract.readOnly,
        failure: Schema.String,
        handler: () => (runs++, Effect.fail("no"))
      })
      const again = answer(["a", "fails"])
      yield* watch({ tools: [Fails], session: { loop: 2 } }, again, again, again)
      assert.strictEqual(runs, 2)
    })
  )

  it.effect("while a write that was left behind may still act", () =>
    Effect.gen(function* () {
      const { did, Read } = makeWorld()
      const handler = () => Effect.uninterruptible(Effect.sleep("1 hour"))
      const Deaf = Tool.make("deaf", { contract: Contract.irreversible, timeout: 10, handler })
      yield* watch({ tools: [Deaf, Read] }, answer(["a", "deaf"]), answer(["b", "read"]))
      assert.deepStrictEqual(did, ["2410 read starts"])
    })
  )

  it.effect("until a permit is free", () =>
    Effect.gen(function* () {
      const reads = ["a", "b", "c"].flatMap((as) => writes(as, "read", { as, takes: 100 }))
      const did = yield* startsOf(
        ({ Read }) => ({ tools: [Read], fanout: { concurrency: 1 } }),
        [...reads, 150, finish()]
      )
      assert.deepStrictEqual(did, ["0 a starts", "100 b starts", "200 c starts"])
    })
  )
})

it.effect("a random turn has the same results as without the option, within its concurrency", () =>
  Effect.gen(function* () {
    let state = 61
    const random = (below: number) =>
      Math.floor(((state = (Math.imul(state, 1664525) + 1013904223) >>> 0) / 2 ** 32) * below)
    let faster = 0
    for (let seed = 0; seed < scaled(30); seed++) {
      const concurrency = 1 + random(4)
      const calls = Array.from({ length: 1 + random(7) }, (_, i) => {
        const name = ["read", "read", "read", "slow", "both", "write", "missing"][random(7)]!
        return [`c${i}`, name, { as: `c${i}`, takes: 7 * random(60) }] as const
      })
      const play = Effect.fnUntraced(function* (early: boolean) {
        const { did, Read, running, tool, Write } = makeWorld()
        const Slow = tool("slow", { timeout: 150, retry: 1 })
        const Both = Tool.composite("both", {
          parameters: Read.parameters,
          tools: [Read],
          handler: (params) => Fanout.run(Plan.call(Read, params as never))
        })
        const began = yield* Clock.currentTimeMillis
        const { end, time } = yield* watch(
          { tools: [Read, Slow, Both, Write], early, fanout: { concurrency } },
          answer(...calls)
        )
        assert.isAtMost(running.most, concurrency, `seed ${seed}`)
        assert.strictEqual(running.now, 0)
        const starts = did.filter((line) => line.endsWith("starts")).map((line) => line.split(" ")[1]!)
        return { results: resultsIn(end.history), starts: starts.sort(), took: time - began }
      })
      const [late, early] = [yield* play(false), yield* play(true)]
      assert.deepStrictEqual([early.results, early.starts], [late.results, late.starts], `seed ${seed}`)
      if (early.took < late.took) faster++
    }
    assert.isAbove(faster, scaled(10))
  })
)
