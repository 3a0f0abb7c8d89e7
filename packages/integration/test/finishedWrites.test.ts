/**
 * A stuck model asks for the same write in every turn of one reply. The table of paths has only one turn for each message.
 */
import { assert, beforeEach, describe, it, vi } from "@effect/vitest"
import { Agent, AiTools, Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { Effect, Fiber, Schema } from "effect"
import { Chat as History, LanguageModel, Prompt, Tool as AiTool, Toolkit } from "effect/ai"
import { background, composite, direct, plan, program, run } from "./paths/chats.ts"
import { call } from "./paths/path.ts"

beforeEach(() => {
  const printed = vi.spyOn(console, "error").mockReturnValue()
  return () => printed.mockRestore()
})

const makeMail = (contract: Contract.Contract) => {
  const sent: Array<string> = []
  const Mail = Tool.make("mail", {
    parameters: Schema.Struct({ id: Schema.String }),
    contract,
    handler: ({ id }) =>
      Effect.delay(
        Effect.sync(() => sent.push(id)),
        10
      )
  })
  return { sent, Mail }
}

const setup = { tools: [] }
const mail = [call("mail")]

describe.each(Object.entries({ direct, plan, composite, program }))("through %s", (_, route) => {
  it("a stuck model sends one mail, and reads why", async () => {
    const { Mail, sent } = makeMail(Contract.request())
    const calls = route.calls(mail, setup)
    const agent = Agent.run({ prompt: "Mail it", ...route.options([Mail], setup) })
    const { history } = await run(Effect.provide(agent, ScriptedModel.layer([calls, calls, calls, "Done."])))
    assert.deepStrictEqual(sent, ["a"])
    assert.include(JSON.stringify(history), "an equal call has already happened")
  })
})

it("a stuck model sends one mail in the background", async () => {
  const { Mail, sent } = makeMail(Contract.request())
  const chatting = Effect.gen(function* () {
    const chat = yield* Chat.make({
      host: Chat.local(SqliteLog.make(":memory:")),
      ...background.options([Mail], setup)
    })
    yield* chat.send("7", "Mail it")
    yield* Effect.sleep(120_000)
    return yield* chat.history("7")
  })
  let requests = 0
  const model = ScriptedModel.layer(({ content }) =>
    content.at(-1)?.role === "user" && ++requests <= 2 ? mail : "Done."
  )
  const events = await run(Effect.provide(Effect.scoped(chatting), model))
  assert.deepStrictEqual(sent, ["a"])
  assert.isTrue(events.some((event) => event._tag === "Asked" && event.warning !== undefined))
})

it("the block survives a restart of the job", async () => {
  const { Mail, sent } = makeMail(Contract.request())
  let isFirstProcess = true
  const Pause = Tool.make("pause", {
    contract: Contract.readOnly,
    handler: () => (isFirstProcess ? Effect.never : Effect.void)
  })
  const job = Agent.run({ prompt: "Mail it", tools: [Mail, Pause] }).pipe(
    Session.resumable("job"),
    Effect.provideService(Log.Current, Log.memory()),
    Effect.provide(ScriptedModel.byPlace([mail, [{ call: "pause" }], mail, "Done."]))
  )
  const { history } = await run(
    Effect.gen(function* () {
      const first = yield* Effect.forkChild(job)
      yield* Effect.sleep(100)
      yield* Fiber.interrupt(first)
      isFirstProcess = false
      return yield* job
    })
  )
  assert.deepStrictEqual(sent, ["a"])
  assert.include(JSON.stringify(history), "an equal call has already happened")
})

it.each([
  ["an irreversible write", Contract.irreversible, 1],
  ["a keyed request", Contract.request({ repeat: "keyed" }), 1],
  ["a request with holdRepeats: false", Contract.request({ holdRepeats: false }), 2],
  ["a tool without a contract, which may be a poll", Contract.unknown, 2],
  ["a tool whose contract rests on hints", Contract.make({ effect: "destructive", asserted: "hint" }), 2]
] as const)("a model repeats %s", async (_, contract, times) => {
  const { Mail, sent } = makeMail(contract)
  await run(Effect.provide(Agent.run({ prompt: "Mail it", tools: [Mail] }), ScriptedModel.layer([mail, mail, "Done."])))
  assert.lengthOf(sent, times)
})

it("a handler may repeat a write, within one call and in different ones", async () => {
  const { Mail, sent } = makeMail(Contract.request())
  const turns = [[...mail, ...mail], mail].map((calls) => composite.calls(calls, setup))
  const agent = Agent.run({ prompt: "Mail it", ...composite.options([Mail], setup) })
  await run(Effect.provide(agent, ScriptedModel.layer([...turns, "Done."])))
  assert.lengthOf(sent, 3)
})

it("one runCalls around a whole chat notices the user's next message", async () => {
  let sent = 0
  const toolkit = Toolkit.make(AiTool.make("mail").annotate(AiTools.Contract, Contract.request()))
  const chatting = Effect.gen(function* () {
    const chat = yield* History.empty
    const counts: Array<number> = []
    for (const prompt of ["Mail it", [], "Mail it again"]) {
      yield* chat.generateText({ prompt, toolkit })
      counts.push(sent)
    }
    return counts
  })
  const handlers = toolkit.toLayer({ mail: () => Effect.asVoid(Effect.sync(() => sent++)) })
  const counts = await run(
    chatting.pipe(AiTools.runCalls(), Effect.provide([handlers, ScriptedModel.layer(() => [{ call: "mail" }])]))
  )
  assert.deepStrictEqual(counts, [1, 1, 2])
})

const write = (tool: string, id = "a") => ({ call: tool, params: { id } })

it.each([
  ["add, remove, add", [["add"], ["remove"], ["add"], ["add"]], "add remove add"],
  [
    "a deploy after each edit",
    [["edit 1"], ["add"], ["edit 2"], ["add"], ["edit 3"], ["add"]],
    "edit add edit add edit add"
  ],
  ["an edit after a refusal", [["add"], ["add"], ["edit 1"], ["add"]], "add edit add"],
  [
    "a cycle of two writes",
    [["add"], ["remove"], ["add"], ["remove"], ["add"], ["remove"]],
    "add remove add remove remove"
  ],
  ["a cycle of two requests", [["add"], ["mail"], ["add"], ["mail"], ["add"]], "add mail"],
  ["a new edit beside each repeat", [1, 2, 3].map((i) => ["add", `edit ${i}`]), "add edit edit edit"],
  ["a list that starts over", [["add 1"], ["add 2"], ["add 1"], ["add 2"]], "add add"]
])("only a new command or repeatable write lifts the block: %s", async (_, turns, expected) => {
  const ledger: Array<string> = []
  const tools = ["add", "remove", "edit", "mail"].map((name) =>
    Tool.make(name, {
      parameters: Schema.Struct({ id: Schema.String }),
      contract: name === "edit" ? Contract.command() : name === "remove" ? Contract.idempotent : Contract.request(),
      handler: () => Effect.sync(() => void ledger.push(name))
    })
  )
  const script = turns.map((turn) => turn.map((text) => write(...(text.split(" ") as [string, string?]))))
  await run(Effect.provide(Agent.run({ prompt: "Work", tools }), ScriptedModel.layer([...script, "Done."])))
  assert.sameMembers(ledger, expected.split(" "))
})

it.each([
  [{ ok: false }, 2],
  [{ success: false }, 2],
  [{ error: "rate_limited" }, 2],
  ["Error: the mailbox is busy", 2],
  [{ ok: true, error: null }, 1],
  ["Error report sent", 1]
])("a model repeats a request that has returned %j", async (value, times) => {
  let calls = 0
  const Mail = Tool.make("mail", {
    success: Schema.Unknown,
    contract: Contract.request(),
    handler: () => Effect.sync(() => (calls++, value))
  })
  const model = ScriptedModel.layer([[{ call: "mail" }], [{ call: "mail" }], "Done."])
  await run(Effect.provide(Agent.run({ prompt: "Mail it", tools: [Mail] }), model))
  assert.strictEqual(calls, times)
})

it("a window that slides over the history is no new message", async () => {
  let sent = 0
  const toolkit = Toolkit.make(AiTool.make("mail").annotate(AiTools.Contract, Contract.request()))
  const replying = Effect.gen(function* () {
    let history = Prompt.make(["a", "b", "c", "d", "Mail it"].map((content) => ({ role: "user" as const, content })))
    for (let turn = 0; turn < 5; turn++) {
      const prompt = Prompt.fromMessages(history.content.slice(-6))
      const { content } = yield* LanguageModel.generateText({ prompt, toolkit })
      history = Prompt.concat(history, Prompt.fromResponseParts(content))
    }
  })
  const handlers = toolkit.toLayer({ mail: () => Effect.asVoid(Effect.sync(() => sent++)) })
  await run(
    replying.pipe(AiTools.runCalls(), Effect.provide([handlers, ScriptedModel.layer(() => [{ call: "mail" }])]))
  )
  assert.strictEqual(sent, 1)
})

describe("the jobs of one owner", () => {
  const [printer, door] = ["The printer is out of toner", "The front door does not lock"]
  const makeDesk = (first: Effect.Effect<void>) => {
    const [log, titles] = [Log.memory(), new Array<string>()]
    const Ticket = Tool.make("ticket", {
      parameters: Schema.Struct({ project: Schema.String, title: Schema.String }),
      contract: Contract.request(),
      handler: ({ title }) => Effect.suspend(() => (titles.push(title) === 1 ? first : Effect.void))
    })
    const file = (id: string, title: string, prompt = "File it") =>
      Agent.run({ prompt, tools: [Ticket] }).pipe(
        Session.run({ id, log, owner: "ada" }),
        Effect.provide(ScriptedModel.layer([[{ call: "ticket", params: { project: "office", title } }], "Done."]))
      )
    return { titles, file }
  }

  it("make similar writes at the same time", async () => {
    const { file, titles } = makeDesk(Effect.sleep(5_000))
    await run(Effect.all([file("1", printer), Effect.delay(file("2", door), 1_000)], { concurrency: 2 }))
    assert.deepStrictEqual(titles, [printer, door])
  })

  it("block an equal or similar write for 20 hours after a doubt, unless the agent has got another input", async () => {
    const { file, titles } = makeDesk(Effect.never)
    await run(
      Effect.gen(function* () {
        yield* file("1", printer)
        yield* file("2", `${printer} again`)
        yield* file("3", door, "File the door")
        yield* file("4", printer, "File the printer")
        assert.deepStrictEqual(titles, [printer, door])
        yield* Effect.sleep("21 hours")
        yield* file("5", printer)
      })
    )
    assert.deepStrictEqual(titles, [printer, door, printer])
  })
})

describe("a model that takes a ticket, and then writes", () => {
  /** Returns how many tickets the model has taken in three rounds. */
  const takeTickets = async (contract: Contract.Contract, replyTo: (round: number) => string) => {
    let taken = 0
    const Take = Tool.make("take", { contract, handler: () => Effect.sync(() => `ticket T-${++taken}`) })
    const turns = [1, 2, 3].flatMap((round) => [[{ call: "take" }], [call("mail", replyTo(round))]])
    const agent = Agent.run({ prompt: "Answer all", tools: [Take, makeMail(Contract.request()).Mail] })
    await run(Effect.provide(agent, ScriptedModel.layer([...turns, "Done."])))
    return taken
  }

  it("may take the next if that write uses the result", async () => {
    assert.strictEqual(await takeTickets(Contract.request(), (round) => `T-${round}`), 3)
  })

  it("may not after another write, or if taking is irreversible", async () => {
    assert.strictEqual(await takeTickets(Contract.request(), (round) => `news-${round}`), 1)
    assert.strictEqual(await takeTickets(Contract.irreversible, (round) => `T-${round}`), 1)
  })
})

describe("a request that alternates with a write", () => {
  /** Returns how often the request has run in four rounds. Each write has a new text. */
  const countRequests = async (resultOf: (round: number) => unknown, idOf: (round: number) => string) => {
    let count = 0
    const contract = Contract.request()
    const Ask = Tool.make("ask", { contract, handler: () => Effect.sync(() => resultOf(++count)) })
    const parameters = Schema.Struct({ id: Schema.String, text: Schema.String })
    const Tell = Tool.make("tell", { parameters, contract, handler: () => Effect.void })
    const tell = (round: number) => ({ call: "tell", params: { id: idOf(round), text: `Wording number ${round}` } })
    const turns = [1, 2, 3, 4].flatMap((round) => [[{ call: "ask" }], [tell(round)]])
    const agent = Agent.run({ prompt: "Go", tools: [Ask, Tell] })
    await run(Effect.provide(agent, ScriptedModel.layer([...turns, "Done."])))
    return count
  }
  const longText = Array.from({ length: 500 }, (_, i) => `word${i}`).join(" ")

  it.each(["T-", "#10", "gid://shop/Ticket/", "AQEB+x=="])("runs again after its id %s… was used", async (prefix) => {
    const idOf = (round: number) => `${prefix}${round}`
    assert.strictEqual(await countRequests((round) => ({ body: longText, id: idOf(round) }), idOf), 4)
  })

  it.each([
    ["receipt", 1],
    ["paid", 1],
    ["ada@example.com", 2]
  ])("ends although each write has the word %s of its result", async (word, count) => {
    const resultOf = (round: number) => ({ receipt: `r${round}`, status: "paid", payer: "ada@example.com" })
    assert.strictEqual(await countRequests(resultOf, () => word), count)
  })
})
