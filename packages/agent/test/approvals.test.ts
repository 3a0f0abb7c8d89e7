/**
 * The approvals of an agent cover exactly what runs.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, AiTools, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Questions, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as z from "zod"
import { suspendedBy } from "./chats.ts"
import { resultsOf } from "./support.ts"

const shop = () => {
  const ran: Array<unknown> = []
  const handler = (params: unknown) => Effect.sync(() => (ran.push(params), "done"))
  const Refund = Tool.make("refund", {
    parameters: z.object({ euros: z.number(), notify: z.boolean().default(true) }),
    contract: Contract.irreversible,
    approval: "always",
    approvalExpires: "1 hour",
    handler
  })
  const model = ScriptedModel.layer([
    [
      { id: "m", call: "mail" },
      { id: "r", call: "refund", params: { euros: 800 } }
    ],
    "Done."
  ])
  return { ran, model, tools: [Refund, Tool.make("mail", { contract: Contract.irreversible, handler })] }
}

describe("an approval of an agent's call", () => {
  it.effect("holds the other writes with approveFirst, takes an edit, and the model is told", () =>
    Effect.gen(function* () {
      const { model, ran, tools } = shop()
      const log = Log.memory()
      const agent = Agent.run({ prompt: "go", tools, fanout: { approveFirst: true } })
      const run = Effect.provide(Session.run(agent, { id: "s", log }), model)
      const [approval] = suspendedBy(yield* Effect.flip(run))
      assert.deepStrictEqual(ran, [])
      yield* Session.answer(log, "s", approval!.id, { approved: true, params: { euros: 80 } })
      const told = JSON.stringify(resultsOf(yield* run)["r"]?.result)
      assert.sameDeepMembers(ran, [{}, { euros: 80, notify: true }])
      assert.match(told, /changed the parameters.*euros\\?":80\b/)
      assert.strictEqual(JSON.stringify(resultsOf(yield* run)["r"]?.result), told)
    })
  )

  it.effect("appears in the events with its effective values and its expiry", () =>
    Effect.gen(function* () {
      const { model, tools } = shop()
      const yes = Questions.answering(({ id }, { answer }) => answer(id, true))
      const events = yield* Effect.provide(Stream.runCollect(Agent.stream({ prompt: "go", tools })), [model, yes])
      assert.deepInclude(events.find((event) => event._tag === "Asked")?.question, {
        params: { euros: 800 },
        effectiveParams: { euros: 800, notify: true },
        expiresAt: 3_600_000
      })
    })
  )

  it("cannot expire in a toolkit of effect/ai, which says so", () => {
    assert.throws(() => AiTools.toToolkit(shop().tools), /tool "refund" has approvalExpires/)
  })
})
