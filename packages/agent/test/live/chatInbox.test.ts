/**
 * The `Chat` service works on the loose ends of its chats, and notices replies from other processes.
 */
import { assert, it } from "@effect/vitest"
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { CodeMode } from "@toolscope/code"
import { Contract, Fanout, Inbox, type Log, Plan, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import { questionIn, until } from "./chats.ts"

const eventually = <A, E>(effect: Effect.Effect<A | undefined, E>): Effect.Effect<A, E> =>
  Effect.flatMap(effect, (found) =>
    found === undefined ? Effect.delay(eventually(effect), 50) : Effect.succeed(found)
  )

const first = (log: Log.Log, query: Inbox.Query) =>
  eventually(Effect.map(Inbox.list(log, query), ({ items }) => items[0]))
const hasMail = (log: Chat.Store) =>
  eventually(Effect.map(log.mail("c"), (mail) => mail.find((one) => JSON.stringify(one).includes("The undo of"))))

const travel = (failures: number) => {
  const world = { undos: 0 }
  const Hotel = Tool.make("hotel", {
    contract: Contract.compensable({
      compensate: () => (++world.undos <= failures ? Effect.fail("403") : Effect.void)
    }),
    handler: () => Effect.void
  })
  const Car = Tool.make("car", {
    failure: Schema.String,
    contract: Contract.readOnly,
    handler: () => Effect.fail("sold out")
  })
  const both = Fanout.run(Plan.atomic(Plan.all([Plan.call(Hotel), Plan.call(Car)])))
  return { world, tools: [Hotel, Car], Trip: Tool.composite("trip", { tools: [Hotel, Car], handler: () => both }) }
}

const plan = {
  atomic: {
    all: [
      { id: "a", call: "hotel", params: {} },
      { id: "b", call: "car", params: {} }
    ]
  }
}
const paths: Record<string, (made: ReturnType<typeof travel>) => readonly [object, string, object?]> = {
  "a plan": ({ tools }) => [{ tools }, "fanout", { plan }],
  "a tool made of tools": ({ Trip }) => [{ tools: [Trip] }, "trip"],
  "a program": ({ Trip }) => [
    { tools: [Trip], code: CodeMode.tool },
    "run_code",
    { code: "return await tools.trip({})" }
  ],
  "a sub-agent": ({ Trip }) => {
    const languageModel = ScriptedModel.layer([[{ call: "trip" }], "Sorry."])
    return [{ tools: [Agent.asTool("desk", { tools: [Trip], languageModel })] }, "desk", { task: "Book it" }]
  },
  "the background": ({ Trip }) => [{ tools: [], background: [Trip] }, "trip"]
}

for (const [name, path] of Object.entries(paths))
  it.live(
    `a failed undo in ${name} is repeated, and the model reads both`,
    () =>
      Effect.gen(function* () {
        const made = travel(1)
        const [options, call, params = {}] = path(made)
        const log = yield* SqliteLog.make(":memory:")
        let prompt = ""
        const model = ScriptedModel.layer(({ content }) => {
          prompt = JSON.stringify(content)
          return content.length === 1 ? [{ call, params }] : "Sorry."
        })
        const chat = yield* Effect.provide(
          Chat.make({ host: Chat.local(Effect.succeed(log)), tools: [], ...options }),
          model
        )
        yield* chat.send("c", "Book my trip")
        assert.deepInclude((yield* first(log, { closed: true })).closed, { as: "undone", through: "undo" })
        yield* hasMail(log)
        yield* chat.send("c", "And now?")
        yield* eventually(Effect.sync(() => prompt.includes("And now?") || undefined))
        assert.match(prompt, /will be tried again.*The undo of hotel .* has now succeeded.*And now\?/)
        assert.strictEqual(made.world.undos, 2)
      }),
    { concurrent: true }
  )

it.live(
  "an undo that keeps failing pages a person, is left alone by another service, and is named at the deletion",
  () =>
    Effect.gen(function* () {
      const [made, stranger] = [travel(Infinity), travel(0)]
      const log = yield* SqliteLog.make(":memory:")
      const host = Chat.local(Effect.succeed(log))
      const [paged, warnings]: [Array<Inbox.Entry>, Array<unknown>] = [[], []]
      const inbox = { undoFor: 1, onPerson: (entry: Inbox.Entry) => Effect.sync(() => paged.push(entry)) }
      const services = Layer.merge(
        ScriptedModel.layer([[{ call: "trip" }], "Sorry."]),
        Logger.layer([Logger.make(({ message }) => warnings.push(message))])
      )
      yield* Effect.provide(Chat.make({ host, tools: [stranger.Trip], serviceName: "Other" }), services)
      const chat = yield* Effect.provide(Chat.make({ host, tools: [made.Trip], inbox }), services)
      yield* chat.send("c", "Book my trip")
      const { id, session } = yield* eventually(Effect.sync(() => paged[0]))
      assert.include(JSON.stringify(yield* hasMail(log)), "A person will check it")
      yield* chat.delete("c")
      assert.deepStrictEqual(
        [session, paged.length, stranger.world.undos, (yield* Inbox.list(log)).items],
        ["c", 1, 0, []]
      )
      assert.include(warnings.join(), `the inbox entry ${id} (undo, hotel`)
    }),
  { concurrent: true }
)

for (const isInFlight of [false, true])
  it.live(
    `a background call's late undo ${isInFlight ? "holds back" : "yields to"} a new write of its chat`,
    () =>
      Effect.gen(function* () {
        const ledger: Array<string> = []
        const note = (what: string) => Effect.sync(() => ledger.push(what))
        const undo = Effect.andThen(note("undo begins"), Effect.delay(note("undo ends"), 700))
        const Hotel = Tool.make("hotel", {
          contract: Contract.compensable({
            compensate: () => (isInFlight && ledger.includes("403") ? undo : Effect.flip(note("403")))
          }),
          handler: () => note("book")
        })
        const trip = Fanout.atomic(Effect.andThen(Fanout.call(Hotel, {}), Effect.die("no car")))
        const Trip = Tool.composite("trip", { tools: [Hotel], approval: "never", handler: () => trip })
        const log = yield* SqliteLog.make(":memory:")
        const model = ScriptedModel.layer(({ content }) => {
          const last = JSON.stringify(content.at(-1))
          return content.length === 1
            ? [{ call: "trip" }]
            : last.includes("Only the hotel")
              ? [{ call: "hotel" }]
              : "Fine."
        })
        const options = {
          host: Chat.local(Effect.succeed(log)),
          tools: [Hotel],
          background: [Trip],
          holdRepeats: false
        }
        const chat = yield* Effect.provide(Chat.make(options), model)
        yield* chat.send("c", "Book my trip")
        yield* eventually(Effect.sync(() => ledger.includes(isInFlight ? "undo begins" : "403") || undefined))
        yield* chat.send("c", "Only the hotel")
        yield* eventually(Effect.sync(() => ledger.lastIndexOf("book") > 0 || undefined))
        if (!isInFlight) assert.include((yield* first(log, { owner: "person" })).why, "another write")
        const steps = ledger.filter((what, i) => what !== ledger[i - 1])
        assert.deepStrictEqual(steps, ["book", "403", ...(isInFlight ? ["undo begins", "undo ends"] : []), "book"])
      }),
    { concurrent: true }
  )

for (const where of ["tools", "background"])
  it.live(
    `an answer through the log wakes a call in ${where}`,
    () =>
      Effect.gen(function* () {
        let paid = 0
        const Pay = Tool.make("pay", {
          contract: Contract.irreversible,
          approval: "always",
          handler: () => Effect.sync(() => ++paid)
        })
        const log = yield* SqliteLog.make(":memory:")
        const model = ScriptedModel.layer(({ content }) => (content.length === 1 ? [{ call: "pay" }] : "Done."))
        const chat = yield* Effect.provide(
          Chat.make({ host: Chat.local(Effect.succeed(log)), tools: [], [where]: [Pay] }),
          model
        )
        yield* chat.send("c", "Pay")
        const question = questionIn(yield* until(chat, "Asked"))
        const { session } = yield* first(log, { kinds: ["approval"] })
        yield* until(chat, "Ended")
        yield* Session.answer({ ...log }, session, question, true)
        yield* until(chat, "Closed")
        assert.strictEqual(yield* eventually(Effect.sync(() => paid || undefined)), 1)
      }),
    { concurrent: true }
  )

it.live(
  "a store without an index gets its undos repeated too",
  () =>
    Effect.gen(function* () {
      const made = travel(1)
      const { drop, mail, open, post, read, remove } = yield* SqliteLog.make(":memory:")
      const log = { drop, mail, open, post, read, remove }
      const model = ScriptedModel.layer([[{ call: "trip" }], "Sorry."])
      const chat = yield* Effect.provide(
        Chat.make({ host: Chat.local(Effect.succeed(log)), tools: [made.Trip] }),
        model
      )
      yield* chat.send("c", "Book my trip")
      assert.strictEqual((yield* first(log, { session: "c", closed: true })).closed!.as, "undone")
      yield* hasMail(log)
    }),
  { concurrent: true }
)

it.live("an invalid option keeps the service from starting", () =>
  Effect.gen(function* () {
    const host = Chat.local(SqliteLog.make(":memory:"))
    const error = yield* Effect.flip(
      Effect.provide(Chat.make({ host, tools: [], inbox: { undoFor: "soon" as never } }), ScriptedModel.layer([]))
    )
    assert.include(error.message, "/inbox/undoFor")
  })
)
