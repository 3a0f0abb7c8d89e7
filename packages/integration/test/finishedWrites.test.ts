/**
 * A stuck model asks for the same write in every turn of one reply. The table of paths has only one turn for each message.
 */
import { assert, beforeEach, describe, it, vi } from "@effect/vitest"
import { Agent, AiTools, Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { Effect, Fiber, Schema } from "effect"
import { Chat as History, Tool as AiTool, Toolkit } from "effect/ai"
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
