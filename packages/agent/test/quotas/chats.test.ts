/**
 * The quota of the `Chat` service. Each answer costs one dollar, unless a test gives it another price.
 */
import { assert, vi } from "@effect/vitest"
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Tool } from "@toolscope/core"
import { extendStore, storeOf } from "@toolscope/core/internal/shared/store"
import { SqliteLog } from "@toolscope/durable"
import { Effect, Layer, Schema, Stream } from "effect"
import { LanguageModel, type Prompt } from "effect/ai"
import { Echo, reading, test, type Work } from "../pipelines/desk.ts"

const quotaOf = (usd: number) => ({ id: "secret-id", costs: { usd } })
const dear = Agent.priced(ScriptedModel.layer(["Dear."]), { charge: () => ({ usd: 50 }) })

const open = (options: Partial<Chat.Options<ReadonlyArray<Tool.Any>>>): Work<Chat.Service> =>
  Chat.make({ tools: [], host: Chat.local(SqliteLog.make(":memory:")), quota: () => quotaOf(9), ...options })

const ask = Effect.fnUntraced(function* (chat: Chat.Service, id = "7", context = {}) {
  const after = (yield* chat.history(id)).at(-1)?.cursor ?? 0
  yield* chat.send(id, "Hi", { owner: "ada", context, key: "m1" })
  const events = yield* Stream.runCollect(Stream.takeUntil(chat.events(id, { after }), ({ _tag }) => _tag === "Ended"))
  return events.findLast((event) => event._tag === "Ended")!
})

const scoped: typeof test = (name, body) =>
  test(name, function* (desk) {
    yield* Effect.scoped(Effect.gen(() => body(desk)))
  })

scoped("says that running calls hold the rest, and not that the limit has been reached", function* ({ provider }) {
  provider.trouble = () => ({ text: "Late.", after: 60_000 })
  const chat = yield* open({ quota: () => quotaOf(1) })
  yield* chat.send("slow", "Hi")
  yield* Effect.sleep(1_000)
  const why = "running calls have reserved the rest of the usage limit"
  assert.deepInclude(yield* ask(chat), { end: "BudgetExceeded", quota: "secret-id", why })
})

scoped("ends an answer whose summary cannot be paid as a refusal", function* ({ asked }) {
  const summarize = Agent.summarize({ above: 1, keep: 0, languageModel: dear })
  const chat = yield* open({ prompt: "An earlier message.", shorten: summarize })
  assert.deepInclude(yield* ask(chat), { end: "BudgetExceeded", quota: "secret-id" })
  assert.isEmpty(asked)
})

const Dear = Agent.make("dear", { languageModel: dear })
const Briefed = Agent.make("briefed", { instructions: Dear.run("Brief me") })
const inner: ReadonlyArray<Tool.Any> = [
  Dear,
  Briefed,
  Tool.composite("wrapped", { tools: [Dear], handler: () => Dear.run("Go") as Effect.Effect<string> }),
  reading(Effect.provide(Echo.run("Go"), dear)),
  Tool.make("direct", {
    contract: Contract.readOnly,
    failure: Schema.Unknown,
    handler: () => Effect.asVoid(Effect.provide(LanguageModel.generateText({ prompt: "Go" }), dear))
  })
]

for (const tool of inner)
  scoped(`lets the model read why the agent in "${tool.name}" was refused, but not the id`, function* () {
    const model = ScriptedModel.make(({ content }: Prompt.Prompt) =>
      content.at(-1)!.role === "tool" ? "Sorry." : [{ call: tool.name, params: { task: "Go" } }]
    )
    const chat = yield* Effect.provide(
      open({ tools: [tool] }),
      Agent.priced(model.layer, { charge: () => ({ usd: 1 }) })
    )
    assert.strictEqual((yield* ask(chat)).end, "Answered")
    const read = JSON.stringify(model.prompts().at(-1))
    assert.include(read, "the usage limit has been reached")
    assert.notInclude(read + JSON.stringify(yield* chat.history("7")), "secret-id")
  })

scoped("asks no model while the log cannot reserve, and answers once it can", function* ({ asked }) {
  const log = yield* SqliteLog.make(":memory:")
  const rows = storeOf(log).quotas!
  const down = Effect.fail(new Log.LogError({ reason: new Log.Unavailable({ cause: "down" }) }))
  const reserve = vi.fn(rows.reserve).mockReturnValueOnce(down)
  const chat = yield* open({
    host: Chat.local(Effect.succeed(extendStore({ ...log }, { quotas: { ...rows, reserve } })))
  })
  assert.deepStrictEqual([(yield* ask(chat)).end, asked, reserve.mock.calls.length], ["Answered", ["Hi"], 2])
})

scoped("gives the function the context of the message, also for a background call", function* ({ mailing, mails }) {
  const quota = vi.fn((_: Chat.Current) => Effect.succeed(quotaOf(9)))
  const chat = yield* open({ quota, instructions: "mail", background: [mailing(10, { cost: { usd: 100 } })] })
  yield* ask(chat, "7", { plan: "gold" })
  yield* Effect.sleep(50)
  assert.isAbove(quota.mock.calls.length, 1)
  for (const [current] of quota.mock.calls)
    assert.deepStrictEqual(current, { id: "7", owner: "ada", context: { plan: "gold" } })
  assert.isEmpty(mails)
})

const askers = { "an agent": Echo.run("Brief me"), "a direct call": LanguageModel.generateText({ prompt: "Brief me" }) }
const places = {
  instructions: (asked: Effect.Effect<unknown>) => ({ instructions: () => Effect.as(asked, "") }),
  services: (asked: Effect.Effect<unknown>) => ({ services: () => Layer.effectDiscard(asked) }),
  shorten: (asked: Effect.Effect<unknown>) => ({ shorten: (history: Prompt.Prompt) => Effect.as(asked, history) })
}

for (const [who, asker] of Object.entries(askers))
  for (const [place, optionsWith] of Object.entries(places))
    scoped(`refuses ${who} in ${place}, and charges it after a top-up`, function* () {
      const [log, cap] = [yield* SqliteLog.make(":memory:"), { usd: 9 }]
      const options = optionsWith(Effect.provide(asker as Effect.Effect<unknown>, dear))
      const chat = yield* open({ ...options, host: Chat.local(Effect.succeed(log)), quota: () => quotaOf(cap.usd) })
      assert.deepInclude(yield* ask(chat), { end: "BudgetExceeded", quota: "secret-id" })
      cap.usd = 99
      assert.strictEqual((yield* ask(chat)).end, "Answered")
      const usage = yield* Effect.provideService(Agent.quotaUsage(quotaOf(99)), Log.Current, log)
      assert.deepStrictEqual(usage, { usd: { limit: 99, used: 51, reserved: 0 } })
    })

scoped("lets an async call end before the refusal, which a top-up then lifts", function* () {
  const [cap, sent] = [{ usd: 2 }, vi.fn()]
  const handler = () => Effect.delay(Effect.asVoid(Effect.sync(sent)), 5_000)
  const tools = [Tool.make("slow", { contract: Contract.readOnly, cost: { usd: 1 }, handler })]
  const model = Agent.priced(ScriptedModel.layer([[{ call: "slow" }], "Done."]), { charge: () => ({ usd: 1 }) })
  const chat = yield* Effect.provide(open({ tools, asyncAfter: 50, quota: () => quotaOf(cap.usd) }), model)
  assert.deepInclude(yield* ask(chat), { end: "BudgetExceeded", quota: "secret-id" })
  assert.lengthOf(sent.mock.calls, 1)
  cap.usd = 9
  assert.deepStrictEqual([(yield* ask(chat)).end, sent.mock.calls.length], ["Answered", 1])
})

for (const shorten of [undefined, Effect.succeed<Prompt.Prompt>])
  scoped(`uses up no cohorts by refusing a chat ${shorten ? "inside" : "before"} its attempt`, function* () {
    const cap = { usd: 0 }
    const session = { budget: { cohorts: 2 } }
    const chat = yield* open({ session, ...(shorten && { shorten }), quota: () => quotaOf(cap.usd) })
    for (const _ of [1, 2, 3, 4]) assert.propertyVal(yield* ask(chat), "quota", "secret-id")
    cap.usd = 9
    assert.strictEqual((yield* ask(chat)).end, "Answered")
    const ends: Array<string> = []
    for (const text of ["Second", "Third"]) {
      yield* chat.send("7", text)
      yield* Effect.sleep(1_000)
      ends.push((yield* chat.history("7")).findLast((event) => event._tag === "Ended")!.end)
    }
    assert.deepStrictEqual(ends, ["Answered", "BudgetExceeded"])
  })

for (const shorten of [undefined, Effect.succeed<Prompt.Prompt>])
  scoped(`uses up no budget by refusing a chat ${shorten ? "inside" : "before"} its attempt`, function* () {
    const cap = { usd: 0 }
    const session = { budget: { attempts: 1, calls: 1, costs: { usd: 1 } } }
    const model = Agent.priced(ScriptedModel.layer(["Hello."]), { charge: () => ({ usd: 1 }) })
    const chat = yield* Effect.provide(
      open({ session, ...(shorten && { shorten }), quota: () => quotaOf(cap.usd) }),
      model
    )
    for (const _ of [1, 2, 3]) assert.propertyVal(yield* ask(chat), "quota", "secret-id")
    cap.usd = 9
    assert.strictEqual((yield* ask(chat)).end, "Answered")
  })
