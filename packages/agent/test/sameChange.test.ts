/**
 * Which calls make the same change, what a failed write means, and which honest work goes on.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { CodeMode } from "@toolscope/code"
import { Contract, Inbox, Log, Questions, Session, Tool } from "@toolscope/core"
import { extendStore } from "@toolscope/core/internal/shared/store"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { inThisThread } from "../../code/test/world.ts"
import { chatIn, mortal, suspendedBy } from "./chats.ts"
import { resultsIn } from "./support.ts"
import { withoutLateRequests } from "../../core/test/lateRequests.ts"

const text = Schema.optionalKey(Schema.String)
const parameters = Schema.Struct({ order: Schema.String, note: text, idempotency_key: text })
const [lost, declined] = [{ code: 502 }, { _tag: "Declined" }]
const acting = (more: Partial<Contract.Acting> = {}) => Contract.make({ ...more, effect: "additive" })

/** A service that gets every request, and answers the first ones with these errors. */
const service = (contract: Contract.Contract, errors: Array<unknown> = [], name = "pay", more = {}) => {
  const got: Array<string> = []
  const handler = ({ order }: { readonly order: string }) =>
    Effect.suspend(() => (got.push(order) > errors.length ? Effect.succeed("ok") : Effect.fail(errors[got.length - 1])))
  return { got, tool: Tool.make(name, { parameters, contract, failure: Schema.Unknown, handler, ...more }) }
}
const call = (name: string, more = {}) => [{ call: name, params: { order: "A", ...more } }]
const pay = call("pay")

const run = (turns: ReadonlyArray<ScriptedModel.Turn>, services: Array<{ tool: any }>, more = {}) =>
  Agent.run({ prompt: "Go", tools: services.map(({ tool }) => tool as Tool.Any), strict: false, ...more }).pipe(
    Effect.provide(ScriptedModel.layer([...turns, "Done."])),
    Effect.map(({ history }) => resultsIn(history).map(({ result }) => result))
  )

describe("honest work goes on", () => {
  it.effect("a refund of another order", () =>
    Effect.gen(function* () {
      for (const contract of [acting(), acting({ identity: ["order"] })]) {
        const bank = service(contract, [lost])
        yield* run(
          ["A", "B"].map((order) => call("pay", { order, note: "The lamp arrived in pieces" })),
          [bank]
        )
        assert.deepStrictEqual(bank.got, ["A", "B"])
      }
    }).pipe(withoutLateRequests)
  )

  it.effect("one charge after a new card, but none after a read or a sibling", () =>
    Effect.gen(function* () {
      const [bank, card] = [service(acting(), [declined, declined]), service(acting(), [], "card")]
      const others = [service(Contract.readOnly, [], "look"), service(Contract.unknown, [], "guess")]
      const turns = [[...pay, ...call("card")], call("look"), call("guess"), pay, call("card"), pay, pay]
      const results = yield* run(turns, [bank, card, ...others])
      assert.deepStrictEqual(
        [4, 6, 7].map((i) => results[i].outcome),
        ["Refused", "Failed", "Refused"]
      )
      assert.notInclude(results[4].message, "contract")
    })
  )

  it.effect("a charge after a message, where nobody can be asked, unless its answer was lost", () =>
    Effect.gen(function* () {
      for (const [error, times] of [
        [declined, 2],
        [lost, 1]
      ] as const) {
        const [log, { got, tool }] = [Log.memory(), service(acting(), [error])]
        for (const text of ["Pay", "No, do not pay again"])
          yield* chatIn(
            log,
            { tools: [tool] },
            ScriptedModel.make(got.length === 0 ? [pay, pay, "Done."] : [pay, "Done."])
          ).post(text)
        assert.lengthOf(got, times)
      }
    })
  )

  it.effect("a flaky search without a contract, which pages nobody", () =>
    Effect.gen(function* () {
      const [log, search] = [Log.memory(), service(Contract.unknown, [lost, "no such city"])]
      const results = yield* Session.run(run([pay, pay, pay], [search]), { id: "s", log })
      assert.deepStrictEqual(
        results.map((one) => /may have happened/.test(one.message)),
        [true, false, false]
      )
      assert.deepStrictEqual([results[2], (yield* Inbox.list(log)).items], ["ok", []])
    })
  )

  it.effect("polling, even with a tool that writes", () =>
    Effect.gen(function* () {
      const queue = service(acting())
      yield* run([pay, pay, [...pay, ...pay]], [queue])
      assert.lengthOf(queue.got, 4)
    })
  )

  it.effect("test, edit and test again with a shell", () =>
    Effect.gen(function* () {
      const [plain, edit] = [service(acting(), ["exit 1"], "sh"), service(Contract.idempotent, [], "edit")]
      yield* run([call("sh"), call("edit"), call("sh"), call("sh")], [plain, edit])
      const free = service(acting({ holdRepeats: false }), ["a test timed out"], "sh")
      yield* run([call("sh"), call("sh", { order: "sed" }), call("sh")], [free])
      assert.deepStrictEqual([plain.got.length, free.got.length], [3, 3])
    }).pipe(withoutLateRequests)
  )
})

describe("the same change", () => {
  it.effect("is held if the model rewords it or adds a key", () =>
    Effect.gen(function* () {
      const bank = service(acting(), [lost])
      const forms = [
        { note: "The lamp arrived in pieces" },
        { note: "Refund for a broken lamp" },
        { idempotency_key: "k" }
      ]
      const results = yield* run(
        forms.map((more) => call("pay", more)),
        [bank]
      )
      assert.lengthOf(bank.got, 1)
      assert.include(results[1].message, "a similar call")
    })
  )

  it.effect("is held in a program that catches an error", () =>
    Effect.gen(function* () {
      const mail = service(acting(), [declined])
      const code = `for (const _ of [1, 2]) try { await tools.pay({ order: "A" }) } catch {}`
      yield* inThisThread()(run([[{ call: "run_code", params: { code } }]], [mail], { code: CodeMode.tool }))
      assert.lengthOf(mail.got, 1)
    })
  )

  it.effect("is held for a day once a probe has found it, even if its first answer was too early", () =>
    Effect.gen(function* () {
      const probe = () => Effect.clockWith((clock) => Effect.succeed(clock.currentTimeMillisUnsafe() >= 4_000))
      const [bank, session] = [service(acting({ probe }), [lost]), yield* Session.make()]
      const running = yield* Effect.forkChild(run([pay, pay], [bank], { session }))
      for (let i = 0; i < 20; i++) yield* TestClock.adjust("1 second")
      assert.include((yield* Fiber.join(running))[1].message, "has already happened")
      yield* TestClock.adjust("1 day")
      assert.deepStrictEqual(yield* run([pay], [bank], { session }), ["ok"])
    })
  )

  it.effect("is held in the other agents of a durable program", () =>
    Effect.gen(function* () {
      const bank = service(acting(), [lost])
      yield* Session.run(Effect.andThen(run([pay], [bank]), run([pay], [bank])), { id: "s", log: Log.memory() })
      assert.lengthOf(bank.got, 1)
    })
  )

  it.effect("asks code that approves by itself only if that has opted in", () =>
    Effect.gen(function* () {
      for (const [holdRepeats, times] of [
        [true, 1],
        ["ask", 2]
      ] as const) {
        const bank = service(acting(), [lost])
        yield* Effect.provide(
          run([pay, pay], [bank], { holdRepeats }),
          Questions.answering(({ id }, { answer }) => answer(id, true))
        )
        assert.lengthOf(bank.got, times)
      }
    }).pipe(withoutLateRequests)
  )

  it.effect("does not run on a yes that came before the doubt", () =>
    Effect.gen(function* () {
      const [log, { got, tool }] = [Log.memory(), service(acting(), [lost], "pay", { approval: "always" })]
      const chat = chatIn(log, { tools: [tool] }, ScriptedModel.make([[...pay, ...pay], "Done."]))
      for (const { id } of suspendedBy(yield* Effect.flip(chat.post("Pay"))))
        yield* Session.answer(log, "chat-1", id, true)
      yield* chat.run
      assert.lengthOf(got, 1)
    })
  )

  it.effect("does not run on a yes to a doubt that has since been closed as happened", () =>
    Effect.gen(function* () {
      const [log, { got, tool }] = [Log.memory(), service(acting({ landsWithin: 0 }), [lost])]
      const chat = chatIn(log, { tools: [tool], holdRepeats: "ask" }, ScriptedModel.make([pay, pay, "Done."]))
      const [question] = suspendedBy(yield* Effect.flip(chat.post("Pay")))
      yield* Inbox.close(log, (yield* Inbox.list(log, { kinds: ["doubt"] })).items[0]!.id, "happened")
      yield* Session.answer(log, "chat-1", question!.id, true)
      yield* chat.run
      assert.lengthOf(got, 1)
    })
  )

  it.effect("runs no more often than a person allows, whenever the process ends", () =>
    Effect.gen(function* () {
      for (let at = 0; ; at++) {
        const [memory, { got, tool }] = [Log.memory(), service(acting({ identity: ["order"] }), [lost, lost, lost])]
        const model = ScriptedModel.make(({ content }) => (content.length < 2 ? [...pay, ...pay, ...pay] : "Done."))
        const options = { tools: [tool], holdRepeats: "ask" } as const
        let allowed: string | undefined
        const once = Questions.answering(({ id }, { answer }) => answer(id, (allowed ??= id) === id))
        const { log, process } = mortal(memory, at)
        const first = yield* Effect.forkDetach(Effect.provide(chatIn(log, options, model).post("Pay"), once))
        while (!process.hasEnded && first.pollUnsafe() === undefined) yield* Effect.yieldNow
        if (!process.hasEnded) return assert.lengthOf(got, 2)
        assert.strictEqual((yield* Effect.provide(chatIn(memory, options, model).run, once))._tag, "Answered")
        assert.isAtMost(got.length, 2, `at tick ${at}`)
      }
    })
  )
})

describe("an identity", () => {
  const identity = ["order"]

  it.effect("holds a doubt in the whole log until it is closed, and a success in its conversation", () =>
    Effect.gen(function* () {
      const [log, bank] = [Log.memory(), service(acting({ identity }), [lost])]
      const inSession = (id: string) => Session.run(run([call("pay", { note: id }), pay], [bank]), { id, log })
      yield* Effect.forEach(["a", "b"], inSession)
      assert.lengthOf(bank.got, 1)
      yield* Inbox.close(log, (yield* Inbox.list(log)).items[0]!.id, "notHappened")
      yield* Effect.forEach(["c", "d"], inSession)
      assert.lengthOf(bank.got, 3)
    })
  )

  it.effect("costs a write one lookup and a read none, and a failed lookup starts nothing", () =>
    Effect.gen(function* () {
      let lookups = 0
      const open = () => (lookups++, Effect.fail(new Log.LogError({ reason: new Log.Unavailable({ cause: "down" }) })))
      const log = extendStore(Log.memory(), { writes: { open } as never })
      const [bank, look] = [service(acting({ identity })), service(Contract.readOnly, [], "look")]
      const results = yield* Session.run(run([call("look"), pay], [bank, look]), { id: "s", log })
      assert.deepStrictEqual([lookups, look.got, bank.got], [1, ["A"], []])
      assert.include(results[1].message, "Nothing was changed")
    })
  )

  it("must name parameters", () => {
    assert.throws(
      () => service(acting({ identity: ["ordr"] })),
      /tool "pay": identity names "ordr", which is no parameter/
    )
    assert.throws(() => service(acting({ identity: [] })), /one or more parameters/)
  })
})

it.effect("the runtime asks a probe again whose no came before the request had landed", () =>
  Effect.gen(function* () {
    const probe = () => Effect.clockWith((clock) => Effect.succeed(clock.currentTimeMillisUnsafe() >= 4_000))
    const [log, bank] = [Log.memory(), service(acting({ probe }), [lost])]
    const job = yield* Effect.forkChild(Session.run(run([pay], [bank]), { id: "s", log }))
    for (let i = 0; i < 9; i++) yield* TestClock.adjust("1 second")
    assert.match((yield* Fiber.join(job))[0].message, /has happened|remains/)
    assert.isEmpty((yield* Inbox.list(log, { kinds: ["doubt", "error"] })).items)
  })
)

it.effect("an unexplained error pages nobody, is listed on request, and gets its probe", () =>
  Effect.gen(function* () {
    let probes = 0
    const probe = () => (++probes === 1 ? Effect.fail("down") : Effect.succeed(true))
    const [log, bank] = [Log.memory(), service(acting({ probe }), [declined])]
    yield* Session.run(run([pay], [bank]), { id: "s", log })
    const count = (query: Inbox.Query) => Effect.map(Inbox.list(log, query), ({ items }) => items.length)
    assert.deepStrictEqual([yield* count({}), yield* count({ unexplained: true })], [0, 1])
    yield* Effect.forkChild(Inbox.work(log, [bank.tool]))
    for (let i = 0; i < 5; i++) yield* TestClock.adjust("1 second")
    assert.strictEqual(yield* count({ unexplained: true, closed: true }), 1)
  })
)
