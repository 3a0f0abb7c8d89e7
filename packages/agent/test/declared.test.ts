/**
 * Plans and policies that the model declares.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import * as StrictSchema from "@toolscope/core/internal/shared/strictSchema"
import { Contract, Tool } from "@toolscope/core"
import { parametersJsonSchemaOf } from "@toolscope/core/internal/shared/tools"
import { Ajv2020 } from "ajv/dist/2020.js"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { LanguageModel, Tool as AiTool } from "effect/ai"
import * as TestClock from "effect/testing/TestClock"
import { scaled } from "../../../scripts/vitest/effort.ts"
import { calls, callsIn, resultsIn, resultsOf } from "./support.ts"

const Read = Tool.make("read", {
  description: "Reads",
  parameters: Schema.Struct({ of: Schema.String, deep: Schema.optionalKey(Schema.Struct({ n: Schema.Int })) }),
  success: Schema.String,
  failure: Schema.String,
  contract: Contract.readOnly,
  handler: ({ of }) =>
    of === "bad" ? Effect.fail("no such thing") : Effect.delay(Effect.succeed(`read ${of}`), of.length)
})
const Write = Tool.make("write", { contract: Contract.irreversible, handler: () => Effect.succeed("written") })
const Hang = Tool.make("hang", { contract: Contract.readOnly, handler: () => Effect.never })
const Free = Tool.make("free", {
  parameters: Schema.Record(Schema.String, Schema.Json),
  contract: Contract.readOnly,
  handler: (params) => Effect.succeed(Object.keys(params).length)
})
const tools = [Read, Write, Hang, Free]

const run = (turns: ScriptedModel.Script, options: Partial<Agent.Options<typeof tools>> = {}) =>
  Effect.gen(function* () {
    const fiber = yield* Effect.forkChild(
      Agent.run({ prompt: "go", tools, ...options }).pipe(Effect.provide(ScriptedModel.layer(turns)))
    )
    yield* TestClock.adjust("1 hour")
    return yield* Fiber.join(fiber)
  })

const plan = (node: unknown, settings: object = {}) => ({ toolscope: 1, plan: node, ...settings })
const read = (of: string) => ({ call: "read", params: { of } })

describe("a plan that the model writes", () => {
  it.effect("runs as written, and returns its results under the ids that the model chose", () =>
    Effect.gen(function* () {
      const document = plan(
        {
          all: [
            {
              id: "first",
              firstSuccess: [
                { id: "x", call: "hang" },
                { id: "y", ...read("it") }
              ]
            },
            { id: "side", advisory: read("bad") }
          ]
        },
        { drain: "1 second", concurrency: 2 }
      )
      const end = yield* run([calls(["1", "fanout", document]), "done"])
      assert.deepStrictEqual(resultsOf(end)["1"]?.isFailure, false)
      const { calls: results, plan: decision } = resultsOf(end)["1"]?.result
      assert.strictEqual(decision, "succeeded")
      assert.deepStrictEqual(
        results.map(({ id, outcome, value }: any) => [id, outcome ?? value]),
        [
          ["/first/x", "Cancelled"],
          ["/first/y", "read it"],
          ["/side", "Failed"]
        ]
      )
    })
  )

  it.effect("does not affect the other calls of its turn if it fails or is invalid", () =>
    Effect.gen(function* () {
      const end = yield* run([
        calls(
          ["1", "fanout", plan(read("bad"))],
          ["2", "read", { of: "x", deep: null }],
          [
            "3",
            "fanout",
            plan({
              quorum: 3,
              of: [
                { id: "a", ...read("x") },
                { id: "a", call: "ghost" }
              ]
            })
          ],
          ["4", "fanout", plan(read("x"), { drain: 5 })],
          ["5", "fanout", plan(read("y"))]
        ),
        "done"
      ])
      const results = resultsOf(end)
      assert.strictEqual(results["1"]?.isFailure, true)
      assert.strictEqual(results["1"]?.result.plan, "failed")
      assert.strictEqual(results["2"]?.result, "read x")
      for (const part of ["/plan/of/1/call: unknown tool", "/plan/of/1/id: two siblings", "/plan/quorum: "])
        assert.include(results["3"]?.result.message, part)
      assert.include(results["4"]?.result.message, "drain would apply to all calls of this turn")
      assert.deepStrictEqual(results["5"]?.result.calls, [{ id: "/", tool: "read", value: "read y" }])
    })
  )

  it.effect("cannot override the application's settings", () =>
    Effect.gen(function* () {
      const writes = { all: ["a", "b"].map((id) => ({ id, call: "write" })) }
      const end = yield* run(
        [
          calls(["1", "fanout", plan(writes, { budget: { calls: 100 } })]),
          calls(["2", "fanout", plan(read("x"), { concurrency: 1 })]),
          "done"
        ],
        { fanout: { budget: { calls: 1 } } }
      )
      assert.deepStrictEqual(resultsOf(end)["1"]?.result, {
        outcome: "Refused",
        message: "Not run: the application has already set budget. Leave out budget."
      })
      assert.strictEqual(resultsOf(end, 2)["2"]?.result.plan, "succeeded")
    })
  )

  it.effect("keeps the budget of the application if its own budget sets no limit", () =>
    Effect.gen(function* () {
      const budget = { calls: null, attempts: null, wallClock: null }
      const reads = { all: ["a", "b"].map((id) => ({ id, ...read(id) })) }
      const end = yield* run(
        [calls(["1", "fanout", plan(read("x"), { budget })]), calls(["2", "fanout", plan(reads, { budget })]), "done"],
        { fanout: { budget: { calls: 1 } } }
      )
      assert.strictEqual(resultsOf(end)["1"]?.result.plan, "succeeded")
      assert.isTrue(resultsOf(end, 2)["2"]?.isFailure)
    })
  )

  it.effect("cannot choose an idempotency key, or override a tool's totalTimeout", () =>
    Effect.gen(function* () {
      for (const [name, value] of [
        ["idempotencyKey", "order-7"],
        ["totalTimeout", "1 hour"]
      ] as const) {
        const end = yield* run([
          calls(["1", "fanout", plan({ all: [{ id: "a", call: "write", [name]: value }] })]),
          "done"
        ])
        assert.include(
          resultsOf(end)["1"]?.result.message,
          `/plan/all/0/${name}: only the application may set ${name}: leave it out`
        )
        assert.notInclude(JSON.stringify(StrictSchema.make([Read]).plan), name)
      }
    })
  )

  it.effect("may contain null for anything that is absent, as strict mode requires", () =>
    Effect.gen(function* () {
      const node = { call: "read", params: { of: "x", deep: null }, timeout: null, retry: 1 }
      const document = plan({ settled: node }, { drain: null, undo: null, concurrency: null, budget: null })
      const end = yield* run([calls(["1", "fanout", document], ["2", "free", { any: [1] }]), "done"])
      assert.deepStrictEqual(resultsOf(end)["1"]?.result.calls, [{ id: "/", tool: "read", value: "read x" }])
      assert.strictEqual(resultsOf(end)["2"]?.result, 1)
    })
  )
})

describe("a plan that the contracts forbid", () => {
  it.effect("does not run, and the model reads why", () =>
    Effect.gen(function* () {
      const end = yield* run([
        calls(
          ["1", "fanout", plan({ call: "write", retry: 1 })],
          ["2", "fanout", plan({ atomic: { call: "write" } })],
          ["3", "fanout", plan({ call: "free", params: { any: [1] } })]
        ),
        "done"
      ])
      const results = resultsOf(end)
      assert.strictEqual(results["1"]!.result.plan, "succeeded", "only its retry is dropped")
      assert.match(results["2"]!.result.message, /^Not run: invalid plan\. .*cannot be undone/)
      assert.deepStrictEqual(results["3"]!.result.calls, [{ id: "/", tool: "free", value: 1 }])
    })
  )
})

describe("the parameter toolscope_policy", () => {
  it.effect("does not reach the tool, and is refused if its value is unknown", () =>
    Effect.gen(function* () {
      const turn = calls(
        ["1", "read", { of: "x", deep: null, toolscope_policy: "essential" }],
        ["2", "read", { of: "y", deep: null, toolscope_policy: "vital" }],
        ["3", "hang", { toolscope_policy: "advisory" }]
      )
      const end = yield* run([turn, "done"])
      const results = resultsOf(end)
      assert.strictEqual(results["1"]?.result, "read x")
      assert.include(
        results["2"]?.result.message,
        'toolscope_policy must be "essential", "advisory" or absent, got "vital"'
      )
      assert.strictEqual(results["3"]?.result.outcome, "Cancelled")
    })
  )
})

interface Shown {
  readonly description: string | undefined
  readonly schema: object
  readonly isStrict: boolean | undefined
}

/** The tools that the model sees. */
const shown = (options: Partial<Agent.Options<typeof tools>>): Effect.Effect<Record<string, Shown>, unknown> =>
  Effect.gen(function* () {
    const seen: Array<AiTool.Any> = []
    const spy = LanguageModel.make({
      generateText: () => Effect.succeed([]),
      streamText: ({ tools }) =>
        Stream.suspend(() => {
          seen.push(...tools)
          const none = { uncached: 0, total: 0, cacheRead: 0, cacheWrite: 0, text: 0, reasoning: 0 }
          return Stream.make({
            type: "finish" as const,
            reason: "stop" as const,
            usage: { inputTokens: none, outputTokens: none }
          })
        })
    })
    yield* Agent.run({ prompt: "go", tools, ...options }).pipe(
      Effect.provide(Layer.effect(LanguageModel.LanguageModel, spy))
    )
    return Object.fromEntries(
      seen.map((tool) => [
        tool.name,
        {
          description: AiTool.getDescription(tool),
          schema: AiTool.getJsonSchema(tool),
          isStrict: AiTool.getStrictMode(tool)
        }
      ])
    )
  })

describe("the tools that the model sees", () => {
  it.effect("are in strict mode wherever that is possible, and have the parameter toolscope_policy", () =>
    Effect.gen(function* () {
      const tools = yield* shown({ declares: { policies: true } })
      assert.notInclude(JSON.stringify(yield* shown({})), "toolscope_policy")
      assert.deepStrictEqual(yield* shown({ instructions: "Set toolscope_policy." } as {}), tools)
      assert.deepStrictEqual(
        Object.entries(tools).map(([name, one]) => [name, one.isStrict]),
        [
          ["read", true],
          ["write", true],
          ["hang", true],
          // Strict mode cannot express records with arbitrary keys.
          ["free", false],
          ["toolscope_read_more", true],
          ["fanout", false]
        ]
      )
      const [read, write, , free] = Object.values(tools).map(({ schema }) => schema as any)
      const reserved = { anyOf: [{ type: "string", enum: ["essential", "advisory"] }, { type: "null" }] }
      assert.include(read.required, "toolscope_policy")
      // the first tool explains the parameter for all
      const { description, ...rest } = read.properties.toolscope_policy
      assert.match(description, /"essential": .*"advisory": /)
      assert.deepStrictEqual(rest, reserved)
      assert.deepStrictEqual(write.properties.toolscope_policy, reserved)
      assert.deepStrictEqual(free.properties.toolscope_policy, { type: "string", enum: ["essential", "advisory"] })
    })
  )

  it.effect("include fanout, which takes at most 2,750 characters of a request, however many tools there are", () =>
    Effect.gen(function* () {
      const many = Array.from({ length: 50 }, (_, i) => Tool.make(`tool_${i}`, { contract: Contract.readOnly }))
      const declares = { fullSchema: true }
      assert.isAtMost(JSON.stringify((yield* shown({})).fanout).length, 1_100)
      const { fanout } = yield* shown({ declares, tools: [...tools, ...many] as never })
      const { fanout: other } = yield* shown({ declares })
      assert.deepStrictEqual(fanout, other)
      assert.isAtMost(JSON.stringify([fanout!.description, fanout!.schema]).length, 2_750)
      const validate = new Ajv2020({ strict: false }).compile(fanout!.schema)
      const call = { call: "read", params: { of: "x" }, timeout: "1 second", retry: 1 }
      assert.isTrue(
        validate(
          plan({
            quorum: 1,
            of: [
              { id: "a", ...call },
              { id: "b", settled: call }
            ]
          })
        )
      )
      assert.isTrue(validate(plan({ deadline: "1 second", of: { all: [{ id: "a", advisory: call }] } })))
      assert.isFalse(validate(plan({ all: [{ id: "a", call: 7 }] })))
    })
  )

  it.effect("have no additions if the application switches them off", () =>
    Effect.gen(function* () {
      const tools = yield* shown({ declares: { plans: false, policies: false }, strict: false })
      assert.deepStrictEqual(Object.keys(tools), ["read", "write", "hang", "free", "toolscope_read_more"])
      assert.deepStrictEqual(tools.read!.schema, parametersJsonSchemaOf(Read) as never)
      assert.isFalse(tools.read!.isStrict)
      const byPolicy = yield* shown({ plan: ([call]) => call!.plan })
      assert.deepStrictEqual(Object.keys(byPolicy), ["read", "write", "hang", "free", "toolscope_read_more"])
    })
  )
})

/** A generator of pseudo-random numbers. */
const prng = (seed: number) => {
  let s = seed >>> 0
  const next = () => {
    s = (s + 0x6d2b79f5) | 0
    let t = Math.imul(s ^ (s >>> 15), 1 | s)
    t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t
    return ((t ^ (t >>> 14)) >>> 0) / 2 ** 32
  }
  const int = (n: number) => Math.floor(next() * n)
  // Two of three models make no mistakes.
  const slip = (often: number) => next() < (seed % 3 === 0 ? often : 0)
  return { next, int, slip, pick: <A>(of: ReadonlyArray<A>): A => of[int(of.length)]! }
}
type Random = ReturnType<typeof prng>

const anything = ({ pick }: Random): unknown =>
  pick([
    undefined,
    null,
    "",
    "text",
    "{",
    7,
    -1,
    true,
    [],
    [1],
    {},
    { of: 1 },
    { of: "x" },
    { of: "x", odd: 1 },
    { toolscope_policy: "x" }
  ])

/** A node with occasional faults. */
const node = (random: Random, depth: number): unknown => {
  const { int, next, pick, slip } = random
  if (slip(0.06)) return anything(random)
  const inner = () => node(random, depth - 1)
  const children = () => {
    const size = int(4)
    return Array.from({ length: size }, (_, i) => {
      const child = inner()
      const id = slip(0.08) ? anything(random) : slip(0.08) ? "a/b" : `c${slip(0.08) ? 0 : i}`
      return typeof child === "object" && child !== null ? { id, ...child } : child
    })
  }
  const odd = slip(0.05) ? { extra: anything(random) } : {}
  const time = () => (slip(0.2) ? pick<unknown>(["soon", -1, null]) : pick<unknown>([50, "1 second"]))
  switch (depth === 0 ? 0 : int(8)) {
    case 1:
      return {
        all: next() < 0.3 ? [...children(), { id: "adv", advisory: inner(), grace: time() }] : children(),
        ...odd
      }
    case 2:
      return {
        quorum: slip(0.3) ? pick([0, 9]) : 1,
        of: children(),
        agree: pick([null, true, false]),
        surplus: pick([null, "keep", "undo"])
      }
    case 3:
      return {
        firstSuccess: [...children(), { id: "q", ...(leaf(random) as object) }],
        stagger: slip(0.3) ? "soon" : "infinity",
        ...odd
      }
    case 4:
      return { settled: inner() }
    case 5:
      return slip(0.5) ? { atomic: inner() } : inner()
    case 6:
      return { deadline: time(), of: inner() }
    case 7:
      return slip(0.3) ? { advisory: inner() } : inner()
    default:
      return leaf(random)
  }
}

const leaf = ({ pick, slip, ...random }: Random): unknown => {
  const call = slip(0.1) ? "ghost" : pick(["read", "read", "write", "hang", "free"])
  const params =
    call === "read" ? pick<unknown>([{ of: "x" }, { of: "bad", deep: null }, { of: "y", deep: { n: 1 } }]) : {}
  return {
    call,
    params: slip(0.1) ? anything({ pick, slip, ...random }) : params,
    retry: slip(0.2) ? pick([1, -1]) : null,
    timeout: slip(0.1) ? "soon" : null
  }
}

const turn = (random: Random): ScriptedModel.Turn => {
  const { int, next, pick, slip } = random
  const ids = ["1", "2", "3", "a", "a/b", "__proto__", "", "x".repeat(200), "é"]
  return {
    calls: Array.from({ length: 1 + int(5) }, () => ({
      id: pick(ids),
      call: pick(["fanout", "fanout", "read", "write", "hang", "free", "ghost", "constructor"]),
      params: slip(0.2)
        ? anything(random)
        : next() < 0.5
          ? plan(
              node(random, 3),
              next() < 0.2
                ? {
                    drain: pick<unknown>([null, 100, "soon"]),
                    budget: pick<unknown>([null, { calls: 2 }, { cals: 1 }])
                  }
                : {}
            )
          : {
              of: "x",
              deep: null,
              toolscope_policy: pick<unknown>([null, "essential", "advisory", "vital", undefined])
            },
      providerExecuted: false
    }))
  }
}

const outcomes = ["Failed", "Cancelled", "Unknown", "Undone", "Skipped", "Denied", "Refused"]

const checkExplanation = (explanation: any, seed: number): void => {
  assert.include(outcomes, explanation.outcome, `seed ${seed}`)
  assert.match(explanation.message, /\S/, `seed ${seed}`)
}

describe("whatever the model writes", () => {
  it.effect("is refused if it nests too deeply, and the other calls run", () =>
    Effect.gen(function* () {
      let deep: unknown = {}
      for (let i = 0; i < 20_000; i++) deep = { deep }
      const read = { call: "read", params: { of: "x", deep } }
      const turn = [
        { id: "1", ...read },
        { id: "1", ...read },
        { id: "2", call: "fanout", params: plan(read) },
        { id: "3", call: "read", params: { of: "x", deep: null } }
      ]
      const end = yield* run([turn, "done"])
      assert.strictEqual(end._tag, "Answered")
      const results = resultsIn(end.history)
      assert.deepStrictEqual(
        results.map(({ id, isFailure }) => [id, isFailure]),
        [
          ["1", true],
          ["2", true],
          ["3", false]
        ]
      )
      assert.match(results[1]!.result.message, /more than 100 levels deep/)
    })
  )

  it.effect(
    "runs, or is refused with the place and kind of each fault; every call gets one result, and the run continues",
    () =>
      Effect.gen(function* () {
        let runs = 0
        let refusals = 0
        for (let seed = 1; seed <= scaled(300); seed++) {
          const first = turn(prng(seed))
          const end = yield* run([first, "done"], {
            session: { id: `s${seed}` },
            fanout: { timeout: "10 seconds" },
            strict: seed % 2 === 0
          })
          assert.strictEqual(end._tag, "Answered", `seed ${seed}: ${JSON.stringify(first)}`)
          const results = resultsIn(end.history)
          const ids = results.map(({ id }) => id)
          assert.deepStrictEqual(ids, [...new Set(ids)], `seed ${seed}: one result each`)
          assert.deepStrictEqual(ids, callsIn(end.history), `seed ${seed}`)
          const asked = (first as { readonly calls: ReadonlyArray<ScriptedModel.ScriptedCall> }).calls
          const delivered = [...new Map(asked.map((call) => [JSON.stringify(call), call])).values()]
          assert.strictEqual(results.length, delivered.length, `seed ${seed}: a result for every call`)
          for (const [i, { isFailure, result }] of results.entries()) {
            const isPlan = delivered[i]!.call === "fanout"
            if (!isFailure && !isPlan) continue
            if (result.outcome === "Refused") {
              refusals++
              checkExplanation(result, seed)
            } else if (isPlan) {
              runs++
              assert.strictEqual(result.plan, isFailure ? "failed" : "succeeded", `seed ${seed}`)
              for (const call of result.calls) if (!("value" in call)) checkExplanation(call, seed)
            } else checkExplanation(result, seed)
          }
        }
        assert.isAbove(runs, scaled(40))
        assert.isAbove(refusals, scaled(200))
      })
  )
})
