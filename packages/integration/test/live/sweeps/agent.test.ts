/**
 * Two agents with ordinary HTTP tools, against a real server: one correct version, and six with an everyday bug.
 */
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Attempt, Contract, Fanout, Session, Tool } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import * as Chats from "@toolscope/testing/chat"
import { tool } from "ai"
import * as Effect from "effect/Effect"
import * as ExecutionPlan from "effect/ExecutionPlan"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as HttpClient from "effect/http/HttpClient"
import * as Schema from "effect/Schema"
import { describe, expect, it } from "vitest"
import * as z from "zod"
import { type Account, serveBank } from "./bank.ts"

const openAccount = await serveBank()
const setup = Effect.sync(openAccount)
const all = { faults: "all", traces: false, patience: 20_000 } as const

const reports = {
  keyOnOneRequest: /check: POST \S+\/line of `invoice` arrived twice, without an Idempotency-Key/,
  webhookOutsideTool: /check: POST \S+\/webhook outside any tool arrived twice.*Send it from a tool/,
  clientRetries: /check: POST \S+\/pay of `pay` arrived twice.*Does its client retry/,
  everyErrorIsDeclined: /check: POST \S+\/pay of `pay` had acted, but `pay` failed. Is its error taken for a refusal/,
  unavailableIsSuccess: /fault: .*503 before.*check: `pay` returned, although its request had failed/s,
  retryWithoutId: /fault: the model.*check: `pay` was called again after the model had failed.*Session.resumable/s
}
type Bug = keyof typeof reports

const Declined = Schema.TaggedStruct("Declined", {})

const startOffice = ({ url }: Account, receipts: Array<string>, bug?: Bug) => {
  const post = Effect.fnUntraced(function* (what: string, key?: string) {
    let client = yield* HttpClient.HttpClient
    if (bug === "clientRetries") client = HttpClient.retryTransient(client, { times: 2 })
    if (bug !== "unavailableIsSuccess") client = HttpClient.filterStatusOk(client)
    yield* (yield* client.post(`${url}/${what}`, { headers: key === undefined ? {} : { "idempotency-key": key } })).json
  }, Effect.timeout("10 seconds"))
  const Invoice = Tool.make("invoice", {
    contract: Contract.make({ effect: "additive", repeat: "keyed" }),
    handler: Effect.fnUntraced(function* () {
      const { idempotencyKey } = yield* Attempt.current
      yield* post("invoice", idempotencyKey)
      yield* post("line", bug === "keyOnOneRequest" ? undefined : idempotencyKey)
    }, Effect.orDie)
  })
  const Pay = Tool.make("pay", {
    failure: Declined,
    contract: Contract.make({ effect: "additive", failure: { Declined: "nothing" } }),
    handler: () =>
      post("pay").pipe(
        Effect.map(() => receipts.push("paid")),
        Effect.catch((error) => (bug === "everyErrorIsDeclined" ? Effect.fail(Declined.make({})) : Effect.die(error)))
      )
  })
  const webhook = Effect.orDie(post("webhook"))
  const Notify = Tool.make("notify", { contract: Contract.irreversible, handler: () => webhook })
  const languageModel = ScriptedModel.byPlace([[{ call: "invoice" }], [{ call: "pay" }], "Paid."], {
    stubborn: "repeat"
  })
  const Clerk = Agent.make("clerk", { tools: [Invoice, Pay], languageModel })
  const Writer = Agent.make("writer", { languageModel: ScriptedModel.byPlace(["Thank you."]) })
  const chain = Effect.gen(function* () {
    yield* Writer.run(yield* Clerk.run("Settle order 17"))
    yield* bug === "webhookOutsideTool" ? webhook : Fanout.call(Notify, {})
  })
  const job = Effect.gen(function* () {
    yield* bug === "retryWithoutId" ? chain : Session.resumable("order-17")(chain)
  })
  const program = Effect.retry(job, { times: 2, while: (error) => error._tag === "AgentFailure" })
  return { program, tools: [Invoice, Pay, Notify], layer: FetchHttpClient.layer }
}

const sweepOffice = (bug?: Bug) =>
  Effect.runPromise(
    Sweep.everyFault(
      {
        setup: Effect.sync(() => ({ account: openAccount(), receipts: [] as Array<string> })),
        start: ({ account, receipts }) => startOffice(account, receipts, bug),
        invariant: ({ account: { entries }, receipts }, _, { faults }) => {
          expect(entries).toEqual([...new Set(entries)])
          if (receipts.length > 0) expect(entries).toContain("pay")
          if (faults.every((fault) => fault.includes("model")))
            expect(entries).toEqual(["invoice", "line", "pay", "webhook"])
        }
      },
      all
    )
  )

describe("an office of two agents", () => {
  it("passes", async () => {
    expect((await sweepOffice()).summary).toMatch(
      /model failures 8.*refused requests 4.*reached: invoice, pay, notify$/
    )
  })

  it.each(Object.keys(reports) as Array<Bug>)("fails with %s", async (bug) => {
    await expect(sweepOffice(bug)).rejects.toThrow(reports[bug])
  })
})

it("answers the approval of a job with a name", async () => {
  const start = ({ entries }: Account) => {
    const handler = () => Effect.sync(() => entries.push("pay"))
    const Pay = Tool.make("pay", { contract: Contract.irreversible, approval: "always", handler })
    return Fanout.call(Pay, {}).pipe(Session.resumable("order-17"))
  }
  const sweep = Sweep.everyFault(
    {
      setup,
      start,
      invariant: ({ entries }, _, { faults }) => (faults.length === 0 ? entries.length === 1 : entries.length <= 1)
    },
    all
  )
  expect((await Effect.runPromise(sweep)).summary).toMatch(/reached: pay$/)
})

describe("the model", () => {
  const model = () => ScriptedModel.byPlace([[{ call: "look" }], "Done."])
  const Look = Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.void })
  const sweepAgent = async (layer: ReturnType<typeof model>, options: Sweep.FaultOptions) => {
    const fatal: Array<string> = []
    const { summary } = await Effect.runPromise(
      Sweep.everyFault(
        {
          setup,
          start: () => ({ program: Agent.run({ prompt: "Look", tools: [Look] }), layer }),
          invariant: (_, exit, { faults }) =>
            Effect.map(exit, ({ _tag }) => fatal.push(...(_tag === "ModelFailed" ? faults : [])))
        },
        options
      )
    )
    return { fatal, summary }
  }

  it("fails at each turn", async () => {
    expect((await sweepAgent(model(), all)).fatal).toEqual([
      "outage of model #1",
      "failure of model #1",
      "outage of model #2",
      "failure of model #2"
    ])
  })

  it("has a fallback that survives a failure, but no outage", async () => {
    const models = Agent.fallback(ExecutionPlan.make({ provide: model() }, { provide: model() }))
    expect((await sweepAgent(models, all)).fatal).toEqual(["outage of model #1", "outage of model #2"])
  })

  it("is not confused with a tool of the same name", async () => {
    const start = () => Fanout.call(Tool.make("model", { contract: Contract.readOnly, handler: () => Effect.void }), {})
    const { tried } = await Effect.runPromise(Sweep.everyFault({ setup, start, invariant: () => true }, all))
    expect(tried.join()).not.toContain("model")
  })
})

it("a chat of createChats survives all faults", async () => {
  const pay = async (url: string) => {
    const { ok, status } = await fetch(`${url}/pay`, { method: "POST" })
    if (!ok) throw new Error(`HTTP ${status}`)
  }
  const { summary } = await Chats.everyFault(
    {
      setup: openAccount,
      start: ({ url }) => ({
        tools: { pay: tool({ inputSchema: z.object({}), execute: () => pay(url) }) },
        contracts: { pay: "irreversible" }
      }),
      messages: ["Pay the hall", "Thanks"],
      script: [[{ call: "pay" }], "Paid.", "You are welcome."],
      stubborn: "repeat",
      invariant: ({ entries }) => entries.length <= 1
    },
    all
  )
  expect(summary).toMatch(/model failures 6.*refused requests 1.*reached: pay$/)
})

it("loses a marked request in the execute of a chat's tool", async () => {
  const sweep = Chats.everyFault(
    {
      setup: openAccount,
      start: ({ entries }) => {
        const send = () => Chats.request(() => entries.push("pay"))
        return {
          tools: { pay: tool({ inputSchema: z.object({}), execute: () => send().catch(send) }) },
          contracts: { pay: "irreversible" }
        }
      },
      messages: ["Pay the hall"],
      script: [[{ call: "pay" }], "Paid."],
      invariant: ({ entries }) => entries.length <= 1
    },
    { traces: false, only: ["lost answer of request of pay #1"] }
  )
  await expect(sweep).rejects.toThrow("the invariant failed")
})
