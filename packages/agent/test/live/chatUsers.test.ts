/**
 * A chat knows its user: owners, contexts, lists, limits, and the approvals that are for a reviewer.
 */
import { assert, it } from "@effect/vitest"
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { CodeMode } from "@toolscope/code"
import { Contract, Fanout, Inbox, Plan, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { said } from "../chats.ts"
import { brief, host, questionIn, until } from "./chats.ts"

const reasonOf = (effect: Effect.Effect<unknown, { readonly reason: { readonly _tag: string } }>) =>
  Effect.map(Effect.flip(effect), ({ reason }) => reason._tag)

const serve = (options: object, script: ScriptedModel.Script = ["Fine."]) =>
  Effect.provide(Chat.make({ host, tools: [], ...options }), ScriptedModel.layer(script))

const untilText = (chat: Chat.Service, text: string) =>
  Stream.runCollect(Stream.takeUntil(chat.events("c"), (event) => event._tag === "Text" && event.delta.includes(text)))

it.live("no method lets one user reach the chat of another, or one that has no owner", () =>
  Effect.gen(function* () {
    const Pay = Tool.make("pay", { contract: Contract.irreversible, approval: "always", handler: () => Effect.void })
    const chat = yield* serve({ tools: [Pay] }, [[{ call: "pay" }]])
    const early = yield* Effect.forkChild(reasonOf(Stream.runHead(chat.events("c", { owner: "eve" }))), {
      startImmediately: true
    })
    yield* chat.delete("c", { owner: "eve" })
    yield* chat.send("c", "Pay", { owner: "ada" })
    yield* chat.send("old", "Pay")
    const asked = yield* until(chat, "Ended")
    const owner = "eve"
    for (const id of ["c", "old"])
      for (const request of [
        chat.send(id, "Hi", { owner }),
        chat.send(id, "Hi", { owner, replaces: 1 }),
        chat.regenerate(id, { owner }),
        chat.answer(id, questionIn(asked), true, { owner }),
        chat.deny(id, questionIn(asked), { owner }),
        chat.stop(id, { owner }),
        chat.delete(id, { owner }),
        chat.history(id, { owner }),
        Stream.runHead(chat.events(id, { owner }))
      ])
        assert.strictEqual(yield* reasonOf(request), "InvalidId")
    assert.strictEqual(yield* Fiber.join(early), "InvalidId")
    assert.deepStrictEqual(yield* chat.list({ owner }), [])
    assert.deepStrictEqual(yield* chat.history("c", { owner: "ada" }), asked)
    for (const owner of ["", null])
      assert.isTrue((yield* Effect.exit(chat.history("c", { owner } as never)))._tag === "Failure")
  })
)

it.live("of two users who begin one chat at once, one gets it", () =>
  Effect.gen(function* () {
    const chat = yield* serve({})
    const owners = ["ada", "eve"]
    const sent = yield* Effect.forEach(owners, (owner) => Effect.isSuccess(chat.send("c", owner, { owner })), {
      concurrency: 2
    })
    assert.sameMembers(sent, [true, false])
    for (const [i, owner] of owners.entries()) assert.lengthOf(yield* chat.list({ owner }), Number(sent[i]))
  })
)

it.live("list pages through an owner's chats, and history ends", () =>
  Effect.gen(function* () {
    const chat = yield* serve({})
    for (const id of ["a", "b", "c", "d"]) yield* chat.send(id, ` About ${id}`, { owner: "ada" })
    yield* chat.delete("b", { owner: "ada" })
    const first = yield* chat.list({ owner: "ada", limit: 2 })
    const second = yield* chat.list({ owner: "ada", limit: 2, after: first.at(-1) })
    assert.deepStrictEqual(
      [first, second].map((page) => page.map(({ title }) => title)),
      [["About d", "About c"], ["About a"]]
    )
    let events: ReadonlyArray<Chat.Event> = yield* until(chat, "Ended")
    while (events.length < 70) {
      yield* chat.send("c", "More")
      events = [...events, ...(yield* until(chat, "Ended", events))]
    }
    assert.deepStrictEqual(yield* chat.history("c"), events)
    assert.deepStrictEqual(yield* chat.history("c", { after: 64 }), events.slice(64))
    assert.deepStrictEqual(yield* chat.history("none", { owner: "ada" }), [])
  })
)

class Token extends Context.Service<Token, string>()("Token") {}

/** One layer for all users, as an application would write it. */
const tokens = Layer.effect(
  Token,
  Effect.map(Chat.current, ({ owner }) => `secret of ${owner!}`)
)

const inner = (tool: Tool.Any) =>
  Tool.composite("outer", { tools: [tool], handler: () => Effect.orDie(Fanout.run(Plan.call(tool, {} as never))) })
const direct = [{ call: "act" }]
const paths = {
  direct: (tool: Tool.Any) => [{ tools: [tool] }, [direct]] as const,
  plan: (tool: Tool.Any) =>
    [{ tools: [tool], strict: false }, [[{ call: "fanout", params: { plan: { call: "act" } } }]]] as const,
  "tool made of tools": (tool: Tool.Any) => [{ tools: [inner(tool)] }, [[{ call: "outer" }]]] as const,
  program: (tool: Tool.Any) =>
    [
      { tools: [tool], code: CodeMode.tool },
      [[{ call: "run_code", params: { code: "return await tools.act({})" } }]]
    ] as const,
  "sub-agent": (tool: Tool.Any) =>
    [
      { tools: [Agent.asTool("sub", { tools: [tool] })] },
      [[{ call: "sub", params: { task: "Act" } }], direct]
    ] as const,
  background: (tool: Tool.Any) => [{ background: [tool] }, [direct]] as const
}

for (const [name, path] of Object.entries(paths))
  it.live(`${name}: the rule and the handler know the user, also after a restart, and no credential is stored`, () =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(":memory:")
      const [rules, handlers] = [new Set<string>(), [] as Array<unknown>]
      const Act = Tool.make("act", {
        contract: Contract.irreversible,
        approval: () => rules.add(JSON.stringify(Chat.currentUnsafe())).size > 0,
        handler: () => Effect.map(Effect.all([Chat.current, Token]), (seen) => void handlers.push(seen))
      })
      const [options, script] = path(Act)
      const start = (script: ScriptedModel.Script) =>
        serve({ ...options, host: Chat.local(Effect.succeed(log)), services: () => tokens }, script)
      const asked = yield* Effect.scoped(
        Effect.gen(function* () {
          const chat = yield* start([...script, "Wait."])
          yield* chat.send("c", "Act", { owner: "ada", context: { tier: "gold" } })
          return yield* until(chat, "Asked")
        })
      )
      const { id } = asked.find((event) => event._tag === "Called")!
      assert.strictEqual(asked.find((event) => event._tag === "Asked")!.id, id)
      const chat = yield* start(["Done."])
      yield* chat.answer("c", questionIn(asked), true, { owner: "ada" })
      while (handlers.length === 0) yield* Effect.sleep(10)
      const user = { id: "c", owner: "ada", context: { tier: "gold" } }
      assert.deepStrictEqual(handlers, [[user, "secret of ada"]])
      assert.deepStrictEqual([...rules], [JSON.stringify(user)])
      assert.notInclude(JSON.stringify(yield* chat.history("c")), "gold")
      assert.notInclude(JSON.stringify(yield* log.read("c")), "secret")
    })
  )

it.live("the list of tools and the system prompt follow the context of each message, for each user", () =>
  Effect.gen(function* () {
    const tool = (name: string) => Tool.make(name, { contract: Contract.readOnly, handler: () => Token })
    const tools = Effect.map(Chat.current, ({ context }) => [tool(context as string)])
    const model = ScriptedModel.make((prompt) =>
      prompt.content.at(-1)!.role === "tool" ? "Done." : [{ call: said(prompt).at(-1)! }]
    )
    const instructions = ({ context, owner }: Chat.Current) => `Serve ${owner!} as ${context as string}`
    const chats = Chat.layer({ host, tools, instructions, services: () => tokens })
    yield* Effect.gen(function* () {
      const chat = yield* Chat.Chat
      const results = Effect.fnUntraced(function* (owner: string, role: string) {
        const before = yield* chat.history(owner)
        yield* chat.send(owner, role, { owner, context: role })
        return (yield* until(chat, "Ended", before, owner)).flatMap((event) =>
          event._tag === "Result" ? [event.result] : []
        )
      })
      const both = yield* Effect.all([results("ada", "guest"), results("eve", "guest")], { concurrency: 2 })
      assert.deepStrictEqual(
        [...both, yield* results("ada", "admin")],
        [["secret of ada"], ["secret of eve"], ["secret of ada"]]
      )
    }).pipe(Effect.provide(Layer.provide(chats, model.layer)))
    const systems = model
      .prompts()
      .at(-1)!
      .content.filter(({ role }) => role === "system")
    assert.deepStrictEqual(
      systems.map(({ content }) => content),
      ["Serve ada as admin"]
    )
  })
)

it.live("services that cannot be made fail the chat until its next request", () =>
  Effect.gen(function* () {
    let tries = 0
    const services = () => Layer.effect(Token, ++tries === 1 ? Effect.fail("the vault is down") : Effect.succeed("t"))
    const chat = yield* Effect.provide(serve({ services }), Logger.layer([]))
    yield* chat.send("c", "Hi", { key: "k" })
    const failed = yield* until(chat, "Ended")
    assert.deepStrictEqual(brief(failed), ["Message Hi", "Ended Failed"])
    yield* chat.send("c", "Hi", { key: "k" })
    assert.deepStrictEqual(brief(yield* until(chat, "Ended", failed)), ["Text Fine.", "Ended Answered"])
  })
)

it.live(
  "a late undo knows the user, and the context of its change",
  () =>
    Effect.gen(function* () {
      const undos: Array<unknown> = []
      const Book = Tool.make("book", {
        contract: Contract.make({ effect: "additive" }),
        handler: () => Effect.void,
        compensate: () =>
          Effect.flatMap(Effect.all([Chat.current, Token]), ([{ context }, token]) =>
            undos.push([context, token]) === 1 ? Effect.fail("busy") : Effect.void
          )
      })
      const Fail = Tool.make("fail", {
        contract: Contract.readOnly,
        failure: Schema.String,
        handler: () => Effect.delay(Effect.fail("no"), 20)
      })
      const plan = (calls: ReadonlyArray<Agent.Call>) => Plan.atomic(Plan.all(calls.map(({ plan }) => plan)))
      const chat = yield* serve({ tools: [Book, Fail], plan, services: () => tokens }, [
        [{ call: "book" }, { call: "fail" }],
        "No."
      ])
      yield* chat.send("c", "Book", { owner: "ada", context: 7 })
      yield* until(chat, "Ended")
      yield* chat.send("c", "Another tenant", { owner: "ada", context: 8 })
      while (undos.length < 2) yield* Effect.sleep(50)
      assert.deepStrictEqual(undos[1], [7, "secret of ada"])
    }),
  30_000
)

it.live("a message, its files and an answer are refused beyond their limits, and nothing is stored", () =>
  Effect.gen(function* () {
    const chat = yield* serve({ limits: { message: 100, files: 30, answer: 10 } })
    const file = (data: string | Uint8Array) => ({ type: "file", mediaType: "image/png", data }) as const
    for (const request of [
      chat.send("c", "x".repeat(101), { owner: "ada" }),
      chat.send("c", "x", { context: "x".repeat(100) }),
      chat.send("c", [file(new Uint8Array(20)), file("A".repeat(16))]),
      chat.answer("c", "q", "x".repeat(10)),
      chat.deny("c", "q", { reason: "x".repeat(10) })
    ])
      assert.strictEqual(yield* reasonOf(request), "TooLarge")
    assert.deepStrictEqual(yield* chat.list({ owner: "ada" }), [])
    assert.strictEqual(yield* chat.send("c", "x".repeat(100)), 1)
    const fault = yield* Effect.flip(serve({ limits: { message: "1 MB" } }))
    assert.include(fault.message, "limits.message")
  })
)

const reviewed = Effect.fnUntraced(function* (path: keyof typeof paths, more: ReadonlyArray<ScriptedModel.Turn>) {
  const log = yield* SqliteLog.make(":memory:")
  const bank = { paid: 0 }
  const handler = () => Effect.sync(() => ++bank.paid)
  const [options, script] = paths[path](
    Tool.make("act", { contract: Contract.irreversible, approval: "always", approver: "reviewer", handler })
  )
  const chat = yield* serve({ ...options, host: Chat.local(Effect.succeed(log)) }, [...script, ...more])
  yield* chat.send("c", "Refund", { owner: "ada" })
  const asked = (yield* until(chat, "Asked")).find((event) => event._tag === "Asked")!
  assert.strictEqual(asked.approver, "reviewer")
  for (const reply of [
    chat.answer("c", asked.question, true, { owner: "ada" }),
    chat.deny("c", asked.question, { owner: "ada" })
  ])
    assert.strictEqual(yield* reasonOf(reply), "ForReviewer")
  const waiting = Effect.map(Inbox.list(log), ({ items }) => items)
  const [entry] = yield* Effect.repeat(Effect.delay(waiting, 20), { until: (entries) => entries.length > 0 })
  assert.strictEqual(entry!.user, "ada")
  return { bank, chat, log, question: asked.question, waiting }
})

it.live(
  "a direct call waits for its reviewer in the background, an equal call is told so, and an edit withdraws it",
  () =>
    Effect.gen(function* () {
      const { bank, chat, log, question, waiting } = yield* reviewed("direct", [
        "Asked.",
        direct,
        "Waiting.",
        direct,
        "Still.",
        "Refunded."
      ])
      yield* untilText(chat, "Asked.")
      yield* chat.send("c", "Again!", { owner: "ada", stop: true })
      const events = yield* untilText(chat, "Waiting.")
      assert.include(
        JSON.stringify(events.findLast(({ _tag }) => _tag === "Result")),
        "an equal call is already waiting"
      )
      yield* chat.send("c", "Edited", { owner: "ada", replaces: 1 })
      yield* untilText(chat, "Still.")
      const [entry, ...others] = yield* Effect.repeat(Effect.delay(waiting, 20), { until: (all) => all.length > 0 })
      assert.deepStrictEqual([entry!.question!.approver, others], ["reviewer", []])
      assert.notStrictEqual(entry!.question!.id, question)
      yield* Session.answer(log, entry!.session, entry!.question!.id, true, { by: "reviewer" })
      const told = (yield* untilText(chat, "Refunded.")).findLast((event) => event._tag === "Message")!
      assert.deepInclude(told.call, { tool: "act", outcome: "Succeeded", result: 1 })
      assert.strictEqual(bank.paid, 1)
    })
)

for (const path of ["plan", "tool made of tools", "program", "sub-agent"] as const)
  it.live(`${path}: later messages wait for the reviewer`, () =>
    Effect.gen(function* () {
      const { bank, chat, question } = yield* reviewed(path, ["Done."])
      const suspended = yield* until(chat, "Ended")
      yield* chat.send("c", "Never mind", { owner: "ada", stop: true })
      assert.strictEqual(yield* reasonOf(chat.send("c", "Edited", { owner: "ada", replaces: 1 })), "Refused")
      assert.strictEqual(yield* reasonOf(chat.regenerate("c", { owner: "ada" })), "Refused")
      yield* Effect.sleep(300)
      yield* chat.answer("c", question, true, { by: "reviewer" })
      const events = yield* until(chat, "Text", suspended)
      assert.includeMembers(brief(events), ["Closed answered", "Message Never mind"])
      assert.strictEqual(bank.paid, 1)
    })
  )

it.live("a waiting message never overtakes a reviewer's yes, at whichever moment of its run that comes", () =>
  Effect.forEach(
    Array.from({ length: 50 }, (_, i) => (i % 25) * 8),
    Effect.fnUntraced(function* (delay) {
      const { bank, chat, question } = yield* reviewed("sub-agent", ["Done."])
      const suspended = yield* until(chat, "Ended")
      yield* chat.send("c", "Never mind", { owner: "ada" })
      yield* Effect.delay(chat.answer("c", question, true, { by: "reviewer" }), delay)
      yield* until(chat, "Text", suspended)
      assert.strictEqual(bank.paid, 1)
    }, Effect.scoped),
    { concurrency: 8 }
  )
)

for (const path of ["direct", "plan"] as const)
  for (const method of ["stop", "delete"] as const)
    it.live(`${path}: ${method} withdraws a reviewer's approval`, () =>
      Effect.gen(function* () {
        const { bank, chat, waiting } = yield* reviewed(path, ["Asked."])
        assert.lengthOf(yield* waiting, 1)
        yield* chat[method]("c", { owner: "ada" })
        assert.deepStrictEqual([yield* waiting, bank.paid], [[], 0])
      })
    )
