/**
 * Planted bugs in an agent, which `Sweep.everyFault` must find: alone under `Session.run`, and as a chat.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { Attempt, Contract, Tool } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

const reports = {
  lossMeansNothing: /reached the service, but its answer was lost.*called again under a new key/s,
  probeAsksWrongKey: /the probe of `refund` returned false/,
  retryInsideHandler: /was lost\n\s+a request of `refund` was sent/,
  rewordedWithoutIdentity: /Once more: .*check its identity/s
}
type Bug = keyof typeof reports

const refundOf = (bank: Array<string>, bug?: Bug) =>
  Tool.make("refund", {
    parameters: Schema.Struct({ order: Schema.optionalKey(Schema.String), note: Schema.String }),
    failure: Schema.TaggedStruct("NetworkError", {}),
    contract: Contract.make({ effect: "additive", ...(bug === "lossMeansNothing" && { failure: "nothing" }) }),
    approval: "always",
    handler: () =>
      Effect.flatMap(Attempt.current, ({ idempotencyKey }) =>
        Sweep.request(
          Effect.sync(() => bank.push(idempotencyKey)),
          () => ({ _tag: "NetworkError" as const })
        )
      ).pipe(Effect.retry({ times: bug === "retryInsideHandler" ? 1 : 0 })),
    probe: ({ key, params }) => Effect.sync(() => bank.includes(bug === "probeAsksWrongKey" ? params.order! : key))
  })

const scriptOf = (bug?: Bug): ScriptedModel.Script => {
  const params = {
    note: "the teapot of order 1042 arrived broken",
    ...(bug !== "rewordedWithoutIdentity" && { order: "1042" })
  }
  return [[{ call: "refund", params }], "Done."]
}

const quiet = { traces: false } as const
const common = {
  setup: Effect.sync((): Array<string> => []),
  invariant: (bank: Array<string>, _: unknown, { faults }: Sweep.Aftermath) =>
    faults.length === 0 ? bank.length === 1 : bank.length <= 1
}

const agent = (bug?: Bug, layer = ScriptedModel.byPlace(scriptOf(bug), { stubborn: "reword" })) =>
  Sweep.everyFault(
    {
      ...common,
      start: (bank) => {
        const tools = [refundOf(bank, bug)]
        return { program: Agent.run({ prompt: "Refund my teapot", tools }), tools, layer }
      }
    },
    quiet
  )

const backgroundChat = (options?: { readonly faults: "all" }) =>
  Sweep.everyFault(
    {
      ...common,
      messages: ["Refund my teapot"],
      start: (bank, log) => ({
        chat: Chat.make({ host: Chat.local(Effect.succeed(log)), tools: [], background: [refundOf(bank)] }),
        layer: ScriptedModel.byPlace(scriptOf(), { stubborn: "repeat" })
      })
    },
    { ...quiet, ...options }
  )

describe("an agent with a stubborn model", () => {
  it.effect("refunds at most once", () =>
    Effect.map(agent(), ({ summary }) => assert.match(summary, /failed probes.*reached: refund$/))
  )

  it.effect.each(Object.keys(reports) as Array<Bug>)("is caught with %s", (bug) =>
    Effect.map(Effect.flip(agent(bug)), ({ message }) => assert.match(message, reports[bug]))
  )

  // `refund` has no `once`, so it holds only within one chat, and `"all"` opens no second one
  it.effect("refunds at most once in the background of a chat", () => backgroundChat({ faults: "all" }))

  it.effect("is caught by default when a second chat refunds again", () =>
    Effect.map(Effect.flip(backgroundChat()), ({ message }) =>
      assert.match(message, /fault: the messages came again in a second chat.*Contract\.once/s)
    )
  )
})

describe("a script cannot make a sweep pass by mistake", () => {
  const cases = [
    ["one that counts its requests", ScriptedModel.layer(scriptOf()), /use ScriptedModel.byPlace/],
    ["one that runs out", ScriptedModel.byPlace([[{ call: "refund", params: { note: "" } }]]), /has no answer 2/],
    ["one that misspells its tool", ScriptedModel.byPlace([[{ call: "rebate" }], "Done."]), /called no tool/]
  ] as const
  for (const [name, model, expected] of cases)
    it.effect(name, () =>
      Effect.map(Effect.flip(agent(undefined, model)), ({ message }) => assert.match(message, expected))
    )

  it.effect("a shared script begins anew in each run of everyStep", () =>
    Effect.gen(function* () {
      const model = ScriptedModel.layer([[{ call: "quote" }], "59 euros."])
      let calls = 0
      const Quote = Tool.make("quote", { contract: Contract.readOnly, handler: () => Effect.sync(() => ++calls) })
      const program = Effect.provide(Agent.run({ prompt: "A quote", tools: [Quote] }), model)
      yield* Sweep.everyStep(program, () => Effect.void, { sample: 2 })
      assert.strictEqual(calls, 2)
    })
  )
})
