/**
 * An application's mistake reaches its developer, as an error at the start or as one warning.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as TestConsole from "effect/testing/TestConsole"

const bug = new TypeError("a bug")
const throwing = () => {
  throw bug
}
const look = (more = {}) =>
  Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.succeed(1), ...more })
const script = (call: ScriptedModel.ScriptedCall = { call: "look" }) =>
  ScriptedModel.layer(({ content }) => (content.at(-1)!.role === "user" ? [call] : "Done."))
const agent = (options: object) => Agent.run({ prompt: "Go", tools: [look()], ...options })

const warningsOf = (options: object, call?: ScriptedModel.ScriptedCall) =>
  Effect.gen(function* () {
    const warnings: Array<{ readonly text: string; readonly cause: unknown }> = []
    const logger = Logger.make(
      ({ cause, message }) =>
        void warnings.push({ text: String(message), cause: cause.reasons.length > 0 && Cause.squash(cause) })
    )
    yield* Effect.provide(Effect.andThen(agent(options), agent(options)), [script(call), Logger.layer([logger])])
    return warnings
  })

describe("fails at the start", () => {
  for (const [pointer, options] of Object.entries({
    "/maxTurns": { maxTurns: NaN },
    "/shorten": { shorten: 5 },
    "/model/timeout": { model: { timeout: "soon" } },
    "/model/ceiling": { model: { ceiling: { usd: -1 } } },
    "/model/charge": { model: { charge: { usd: 1 } } },
    "/model/limit": { model: { limit: 60 } },
    "/tools": { tools: undefined },
    "/tools/0": { tools: [look] },
    "/budget/calls": { session: { budget: { calls: -1 } }, tools: Effect.succeed([]) }
  }))
    it.effect(`of an agent and of the chat service: ${pointer}`, () =>
      Effect.gen(function* () {
        const chat = Chat.make({ host: Effect.die("the host was started"), tools: [], ...(options as object) })
        for (const error of [yield* Effect.flip(agent(options)), yield* Effect.flip(chat)])
          assert.deepStrictEqual(error._tag === "PlanError" && error.faults.map(({ pointer }) => pointer), [pointer])
      }).pipe(Effect.scoped, Effect.provide(script()))
    )
})

describe("warns once", () => {
  const sub = (options: object) => [Agent.asTool("look", { tools: [], ...options })]
  const task = { call: "look", params: { task: "Look" } }
  const mistakes: ReadonlyArray<readonly [RegExp, object, ScriptedModel.ScriptedCall?]> = [
    [/no option maxSteps/, { maxSteps: 3 }],
    [/no option model.retry/, { model: { retry: 3 } }],
    [/model.retries must be/, { model: { retries: NaN } }],
    [/resultLimits.call must be/, { resultLimits: { call: -1 } }],
    [/fanout.timeout: invalid duration/, { fanout: { timeout: "soon" } }],
    [/every call of "look" will be refused: timeout: invalid/, { tools: [look({ timeout: "soon" })] }],
    [
      /every call of "look" will be refused: cost/,
      { tools: [Tool.composite("outer", { tools: [look({ cost: 5 })], handler: () => Effect.void })] }
    ],
    [/option plan must be a plan/, { plan: async () => 1 }],
    [/repair must be synchronous/, { repair: async () => ({}) }, { call: "look", params: "{x" }],
    [/malformed part/, { tools: [look({ toModelOutput: () => [{ type: "text" }] })] }],
    [/agent in a tool cannot run: .*maxTurns/s, { tools: sub({ maxTurns: 0 }) }, task]
  ]
  for (const [expected, options, call] of mistakes)
    it.effect(expected.source, () =>
      Effect.map(warningsOf(options, call), (warnings) =>
        assert.lengthOf(
          warnings.filter(({ text }) => expected.test(text)),
          1
        )
      )
    )

  it.effect("of nothing if all is well", () =>
    Effect.map(warningsOf({ tools: sub({}) }, task), (all) => assert.isEmpty(all))
  )
})

describe("logs the exception of", () => {
  const callbacks: Record<string, readonly [object, ScriptedModel.ScriptedCall?]> = {
    plan: [{ plan: throwing }],
    repair: [{ repair: throwing }, { call: "look", params: "{x" }],
    shorten: [{ shorten: throwing }],
    charge: [{ model: { charge: throwing } }],
    approval: [{ fanout: { approval: throwing } }],
    cost: [{ tools: [look({ cost: throwing })] }],
    toModelOutput: [{ tools: [look({ toModelOutput: throwing })] }],
    select: [{ tools: [Agent.loader("look", { tools: [], select: throwing })] }],
    "a handler": [{ tools: [look({ handler: throwing })] }]
  }
  for (const [name, [options, call]] of Object.entries(callbacks))
    it.effect(name, () => Effect.map(warningsOf(options, call), ([first]) => assert.strictEqual(first?.cause, bug)))
})

it.effect("the default logger gets the warnings on standard error", () =>
  Effect.gen(function* () {
    yield* Effect.provide(agent({ tools: [look({ handler: throwing })], maxRounds: 1 }), script())
    assert.match(String(yield* TestConsole.errorLines), /no option maxRounds.*its handler has a bug/s)
    assert.isEmpty(yield* TestConsole.logLines)
  })
)
