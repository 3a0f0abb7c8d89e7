/**
 * An instance of a shop that pays through every entry, at a bank without idempotency keys. Its models pay whenever they are
 * asked to, and nobody approves a warning.
 */
import { Agent, AiTools, ScriptedModel } from "@toolscope/agent"
import { toolscope } from "@toolscope/ai-sdk"
import { createChats } from "@toolscope/ai-sdk/chat"
import { Attempt, Contract, Fanout, Inbox, Log, Plan, Refusal, Session, Tool } from "@toolscope/core"
import { PostgresLog } from "@toolscope/durable"
import { openLog } from "@toolscope/promise"
import { isStepCount, type ModelMessage, streamText, tool } from "ai"
import { MockLanguageModelV4 } from "ai/test"
import * as Ai from "effect/ai"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as z from "zod"
import { serve } from "../../../durable/test/chaos/instances.ts"
import { streamAnswer } from "../errands/answers.ts"
import type { Entry, Payment, Request } from "./situations.ts"

export interface Settings {
  readonly database: string
  readonly bankPort: number
  readonly hasOnce: boolean
}

interface Peer {
  readonly pay: (payment: Payment) => Promise<string>
  readonly payCarefully: (payment: Payment) => Promise<string>
  readonly forget: (payment: Payment) => Promise<void>
}

const { bankPort, database, hasOnce } = JSON.parse(process.argv[2]!) as Settings
const owner = "ada"

const charge = async ({ card, cents, order }: Payment): Promise<string> => {
  const body = new URLSearchParams({ description: order, amount: String(cents), payment_method: card })
  const response = await fetch(`http://127.0.0.1:${bankPort}`, { method: "POST", body })
  const { id } = (await response.json()) as { readonly id: string }
  if (response.status === 402) throw new Refusal("declined")
  if (!response.ok) throw Object.assign(new Error(`HTTP ${response.status}`), { status: response.status })
  return id
}

const fields = { effect: "destructive", identity: ["order"] } as const
const contracts = { pay: hasOnce ? { ...fields, once: true as const } : { ...fields, isAnswer: () => false } }
const contract = hasOnce ? Contract.once(["order"]) : Contract.make(contracts.pay)

const log = await Effect.runPromise(Scope.provide(PostgresLog.make(database), Scope.makeUnsafe()))
const run = (effect: Effect.Effect<unknown, unknown, Log.Current>): Promise<string> =>
  Effect.runPromise(Effect.provideService(effect, Log.Current, log)).then((value) => JSON.stringify(value))
const retryIfAsked = <A, E, R>({ isRetried }: Request, effect: Effect.Effect<A, E, R>): Effect.Effect<A, unknown, R> =>
  isRetried ? Effect.retry(Effect.timeout(effect, "2500 millis"), { times: 1 }) : effect
const listPayments = ({ isParallel, payment }: Request): Array<Payment> => (isParallel ? [payment, payment] : [payment])

/** Makes these calls, and then repeats their results. */
const scripted = (calls: ReadonlyArray<{ readonly call: string; readonly params?: Payment }>) =>
  ScriptedModel.layer(({ content }) => (content.at(-1)?.role === "tool" ? JSON.stringify(content.at(-1)) : calls))
const paying = (payments: ReadonlyArray<Payment>) => scripted(payments.map((params) => ({ call: "pay", params })))

const parameters = Schema.Struct({
  order: Schema.String.check(Schema.isPattern(/^[\w .:/-]+$/)),
  cents: Schema.Number,
  card: Schema.String
})
const Pay = Tool.fromPromise("pay", { parameters, success: Schema.String, contract, execute: charge })

const toolkit = Ai.Toolkit.make(
  Ai.Tool.make("pay", {
    parameters,
    success: Schema.String,
    failure: Schema.Struct({ status: Schema.Number })
  }).annotate(AiTools.Contract, contract)
)
const handlers = toolkit.toLayer({
  pay: (payment) => Attempt.tryPromise({ try: () => charge(payment), catch: (error) => error as { status: number } })
})

let responses = process.pid * 1_000_000
/** The user's message lists the payments. */
const model = new MockLanguageModelV4({
  doStream: async ({ prompt }) => {
    const { content, role } = prompt.at(-1)!
    if (role !== "user") return { stream: streamAnswer(JSON.stringify(content), ++responses) }
    const payments = JSON.parse((content[0] as { readonly text: string }).text) as Array<Payment>
    const calls = payments.map((payment) => ({ name: "pay", arguments: payment }))
    return { stream: streamAnswer(calls, ++responses) }
  }
})
const pay = tool({
  inputSchema: z.object({ order: z.string().regex(/^[\w .:/-]+$/), cents: z.number(), card: z.string() }),
  // eslint-disable-next-line @typescript-eslint/no-deprecated -- one tool asks on both entries
  needsApproval: ({ card }) => card === "needs approval",
  execute: charge
})
const promiseLog = await openLog(database)
const chats = await createChats({ model, log: database, tools: { pay }, contracts })

const { makePeer } = await import(new URL("peer/powertools.mjs", import.meta.url).href)
const peer: Peer = await makePeer(database, charge, (error: unknown) => error instanceof Refusal)
const viaPeer = (send: Peer["pay"]) => (request: Request) => {
  const all = Effect.tryPromise(() => Promise.allSettled(listPayments(request).map((payment) => send(payment))))
  const told = Effect.map(all, (ends) => ends.map((end) => ("value" in end ? end.value : String(end.reason))))
  return run(retryIfAsked(request, told))
}

const entries: Record<Entry, (request: Request) => Promise<string>> = {
  runCalls: (request) =>
    retryIfAsked(request, Ai.LanguageModel.generateText({ prompt: "Pay", toolkit })).pipe(
      AiTools.runCalls(),
      AiTools.conversation(request.id),
      Effect.map(({ toolResults }) => toolResults.map(({ result }) => result)),
      Effect.provide([handlers, paying(listPayments(request))]),
      run
    ),
  "AI SDK": async (request) => {
    const { tools } = await toolscope({ pay }, { conversation: request.id, log: promiseLog, contracts })
    const messages: Array<ModelMessage> =
      request.approves === undefined
        ? [{ role: "user", content: JSON.stringify(listPayments(request)) }]
        : JSON.parse(request.approves)
    const result = streamText({ model, messages, tools, stopWhen: isStepCount(3) })
    const asked = (await result.content).find((part) => part.type === "tool-approval-request")
    if (asked === undefined) return result.text
    const yes = { type: "tool-approval-response", approvalId: asked.approvalId, approved: true }
    return JSON.stringify([...messages, ...(await result.responseMessages), { role: "tool", content: [yes] }])
  },
  agent: (request) => {
    const input = Schema.Struct({})
    const clerk = (name: string) => Agent.make(name, { tools: [Pay], input, languageModel: paying([request.payment]) })
    const languageModel = scripted([{ call: "one" }, { call: "two" }])
    const boss = Agent.make("boss", { tools: [clerk("one"), clerk("two")], input, languageModel })
    const job: Effect.Effect<string, unknown> = request.isParallel ? boss.run({}) : clerk("clerk").run({})
    return run(retryIfAsked(request, Session.resumable(job, request.id, { owner })))
  },
  chats: async (request) => {
    if (request.approves !== undefined) await chats.answer(request.id, request.approves, true)
    const { questions, text } = await chats.send(request.id, JSON.stringify(listPayments(request)), { owner, id: "1" })
    return questions[0]?.warning ?? questions[0]?.id ?? text
  },
  plan: (request) => {
    const plan = Plan.all(listPayments(request).map((payment) => Plan.call(Pay, payment)))
    return run(Session.resumable(retryIfAsked(request, Fanout.run(plan)), request.id, { owner }))
  },
  Powertools: viaPeer(peer.pay),
  "Powertools, careful": viaPeer(peer.payCarefully)
}

serve(async (request: Request) => {
  const { action, entry, payment } = request
  if (action === "pay") return entries[entry](request)
  if (entry.startsWith("Powertools")) return peer.forget(payment).then(() => "forgotten")
  if (action === "release") return run(Inbox.release(log, "pay", { order: payment.order }))
  const open = Inbox.list(log, { prefix: payment.order })
  return run(
    Effect.flatMap(open, ({ items }) => Effect.forEach(items, ({ id }) => Inbox.close(log, id, "notHappened")))
  )
})
