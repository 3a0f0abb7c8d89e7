/**
 * A model does not blindly repeat a change in doubt, and notices when it repeats itself.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { CodeMode } from "@toolscope/code"
import { Attempt, Commit, Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { inThisThread } from "../../code/test/world.ts"
import { closeEntry, readRecords } from "../../core/src/internal/log/inbox/records.ts"
import { entryId } from "../../core/src/internal/run/unsettledWrites.ts"
import { chatIn, mortal, suspendedBy } from "./chats.ts"
import { resultsIn } from "./support.ts"

const parameters = Schema.Struct({
  to: Schema.String,
  pin: Schema.optionalKey(Schema.RedactedFromValue(Schema.String))
})
const ada = { to: "ada" }
const pay = [{ call: "pay", params: ada }]

/** A bank that takes every request, and loses its first `lost` answers. */
const bank = (contract: Contract.Contract, more: object = {}, lost = 1, name = "pay") => {
  const keys: Array<string> = []
  const taken = Effect.flatMap(Attempt.current, ({ idempotencyKey }) =>
    keys.push(idempotencyKey) <= lost ? Effect.die("the connection broke") : Effect.succeed("paid")
  )
  return { keys, Pay: Tool.make(name, { parameters, contract, handler: () => taken, ...more }) }
}
const keyed = Contract.make({ effect: "additive", repeat: "keyed" })
const probing = (probe: Contract.Probe) => Contract.make({ effect: "additive", probe })

const run = (turns: ReadonlyArray<ScriptedModel.Turn>, options: Omit<Agent.Options<Array<Tool.Any>>, "prompt">) =>
  Agent.run({ prompt: "Pay Ada", ...options }).pipe(
    Effect.provide(ScriptedModel.layer([...turns, "Done."])),
    inThisThread(),
    Effect.map((end) => ({ end, results: resultsIn(end.history).map(({ result }) => result) }))
  )

/** Pays `times` times after each message, whatever the results say. */
const stubborn = (times: number, turn: (text: string) => ScriptedModel.Turn = () => pay) =>
  ScriptedModel.make(({ content }) => {
    const at = content.findLastIndex(({ role }) => role === "user")
    return content.length - at < 2 * times ? turn(JSON.stringify(content[at])) : "Done."
  })

describe("a repeat of a change in doubt", () => {
  it.effect("is refused, and the model is told to leave it to the person", () =>
    Effect.gen(function* () {
      const { keys, Pay } = bank(Contract.irreversible)
      const { results } = yield* run([pay, pay, [{ call: "pay", params: { to: "bob" } }]], { tools: [Pay] })
      assert.deepStrictEqual(results[1], {
        outcome: "Refused",
        message: `Not run: an equal call may already have happened: tell the person, and do not try it in another way. Only a person can lift this block.`
      })
      assert.deepStrictEqual([keys.length, results[2]], [2, "paid"])
    })
  )

  it.effect("runs if the rule is off, or if the tool repeats naturally", () =>
    Effect.gen(function* () {
      const [off, natural] = [bank(Contract.irreversible), bank(Contract.idempotent)]
      yield* run([pay, pay], { tools: [off.Pay], holdRepeats: false })
      yield* run([pay, pay], { tools: [natural.Pay] })
      assert.deepStrictEqual([off.keys.length, natural.keys.length], [2, 2])
    })
  )

  it.effect("runs under the earlier key if it is keyed, until it has an answer", () =>
    Effect.gen(function* () {
      const { keys, Pay } = bank(keyed, {}, 2)
      const { results } = yield* run([pay, pay, pay, pay], { tools: [Pay] })
      assert.deepStrictEqual(keys.slice(0, 3), [keys[0], keys[0], keys[0]])
      assert.notStrictEqual(keys[3], keys[0])
      assert.strictEqual(results[2], "paid")
    })
  )

  it.effect("makes two changes of two equal calls, although the model repeats both", () =>
    Effect.gen(function* () {
      const { keys, Pay } = bank(keyed, {}, 2)
      const twice = [...pay, ...pay]
      yield* run([twice, twice], { tools: [Pay] })
      assert.deepStrictEqual([keys.length, new Set(keys).size], [4, 2])
    })
  )

  const lenient = Schema.Struct({
    to: Schema.Trim,
    memo: Schema.optional(Schema.String),
    currency: Schema.String.pipe(Schema.withDecodingDefaultKey(Effect.succeed("EUR")))
  })
  const spellings = [{ currency: "EUR" }, { to: "ada " }, { to: "bob" }]

  for (const [name, contract] of Object.entries({ irreversible: Contract.irreversible, keyed }))
    it.effect(`is refused if other JSON gives the handler the same parameters: ${name}`, () =>
      Effect.gen(function* () {
        const { keys, Pay } = bank(contract, { parameters: lenient })
        const again = spellings.map((more) => [{ call: "pay", params: { ...ada, ...more } }])
        const { results } = yield* run([pay, ...again], { tools: [Pay] })
        const outcomes = results.map((result) => result.outcome ?? result)
        assert.deepStrictEqual(outcomes, ["Unknown", "Refused", "Refused", "paid"])
        assert.strictEqual(new Set(keys).size, 2)
      })
    )

  it.effect("is refused as a whole if other JSON gives its caller the same parameters", () =>
    Effect.gen(function* () {
      const [{ Pay }, mail] = [bank(Contract.irreversible), bank(Contract.irreversible, {}, 0, "mail")]
      const handler = () => Effect.orDie(Effect.andThen(Fanout.call(mail.Pay, ada), Fanout.call(Pay, ada)))
      const Order = Tool.composite("order", { tools: [mail.Pay, Pay], parameters: lenient, handler })
      const turns = [ada, { ...ada, currency: "EUR" }].map((params) => [{ call: "order", params }])
      const { results } = yield* run(turns, { tools: [Order] })
      assert.deepStrictEqual([results[1].outcome, mail.keys.length], ["Refused", 1])
    })
  )

  it.effect("reuses the key of every commit", () =>
    Effect.gen(function* () {
      const keys: Array<string> = []
      const commit = Commit.run((key) => (keys.push(key) === 2 ? Effect.die("lost") : Effect.void))
      const contract = Contract.make({ effect: "additive", repeat: "keyed", commit: "marked" })
      const Pay = Tool.make("pay", { parameters, contract, handler: () => Effect.andThen(commit, commit) })
      yield* run([pay, pay], { tools: [Pay] })
      assert.deepStrictEqual(keys.slice(2), keys.slice(0, 2))
    })
  )

  it.effect("reuses no key after a day, under another contract, or after a failed undo", () =>
    Effect.gen(function* () {
      const old = bank(keyed)
      const chat = chatIn(Log.memory(), { tools: [old.Pay] }, stubborn(1))
      yield* chat.post("Pay")
      yield* TestClock.adjust("25 hours")
      yield* chat.post("Pay")
      assert.lengthOf(old.keys, 1)

      const [log, before, after] = [Log.memory(), bank(Contract.irreversible), bank(keyed)]
      yield* chatIn(log, { tools: [before.Pay] }, stubborn(1)).post("Pay")
      yield* chatIn(log, { tools: [after.Pay] }, stubborn(1)).post("Pay")
      assert.isEmpty(after.keys)

      const stuck = bank(Contract.compensable({ repeat: "keyed", compensate: () => Effect.fail("403") }))
      const atomic = [{ call: "fanout", params: { toolscope: 1, plan: { atomic: { all: [{ id: "a", ...pay[0] }] } } } }]
      const { results } = yield* run([atomic, pay], { tools: [stuck.Pay], strict: false })
      assert.deepStrictEqual([stuck.keys.length, results[1].outcome], [1, "Refused"])
    })
  )

  it.effect("runs after an undo has removed the change", () =>
    Effect.gen(function* () {
      const { keys, Pay } = bank(Contract.compensable({ compensate: () => Effect.void }))
      const code = `await atomic(() => tools.pay({ to: "ada" }))`
      yield* run([[{ call: "run_code", params: { code } }], [{ call: "run_code", params: { code } }]], {
        tools: [Pay],
        code: CodeMode.tool
      })
      assert.lengthOf(new Set(keys), 2)
    })
  )

  for (const [answer, paid, told] of [
    [Effect.succeed(false), 2, /^"paid"$/],
    [Effect.succeed(true), 1, /has already happened/],
    [Effect.never, 1, /may already have happened/]
  ] as const)
    it.effect(`asks the probe, and then reads ${String(told)}`, () =>
      Effect.gen(function* () {
        const asked: Array<string> = []
        // the call itself asks first
        const { keys, Pay } = bank(probing(({ key }) => (asked.push(key) === 1 ? Effect.fail("down") : answer)))
        const running = yield* Effect.forkChild(run([pay, pay], { tools: [Pay] }))
        for (let i = 0; i < 3; i++) yield* TestClock.adjust("10 seconds")
        const { results } = yield* Fiber.join(running)
        assert.match(JSON.stringify(results[1]), told)
        assert.deepStrictEqual([keys.length, asked], [paid, [keys[0], keys[0]]])
      })
    )

  it.effect("is not held back by an answer, nor by any error of a tool without a contract", () =>
    Effect.gen(function* () {
      for (const [contract, failure, error, times] of [
        [Contract.make({ effect: "additive", isAnswer: () => true }), Schema.String, "card declined", 2],
        [Contract.irreversible, Schema.String, "HTTP 503", 1],
        [Contract.unknown, Schema.Never, new Error("boom"), 2]
      ] as const) {
        let calls = 0
        const handler = () => Effect.suspend(() => (calls++, Effect.fail(error as never)))
        yield* run([pay, pay], { tools: [Tool.make("pay", { parameters, contract, failure, handler })] })
        assert.strictEqual(calls, times, String(error))
      }
      const silent = bank(Contract.unknown)
      yield* run([pay, pay], { tools: [silent.Pay] })
      assert.lengthOf(silent.keys, 1)
    })
  )

  it.effect("leaves the plans of the application alone, also in the agent's session", () =>
    Effect.gen(function* () {
      const { keys, Pay } = bank(Contract.irreversible)
      const session = yield* Session.make()
      yield* run([pay], { tools: [Pay], session })
      yield* session.fanout(Plan.call(Pay, ada))
      assert.lengthOf(keys, 2)
    })
  )
})

describe("at any depth", () => {
  const program = (code: string) => [{ call: "run_code", params: { code } }]
  const settle = [{ call: "settle", params: {} }]
  const composite = (...tools: Array<Tool.Any>) => {
    let time = 0
    const paramsOf = ({ name }: Tool.Any) => (name === "stamp" ? { to: `at ${time++}` } : ada)
    const handler = () =>
      Effect.orDie(Effect.forEach(tools, (tool) => Fanout.call(tool as never, paramsOf(tool) as never)))
    return Tool.composite("settle", { tools, handler } as never) as Tool.Any
  }

  it.effect("a direct call, a tool made of tools and a sub-agent share one memory", () =>
    Effect.gen(function* () {
      const { keys, Pay } = bank(Contract.irreversible)
      const Clerk = Agent.asTool("clerk", { tools: [Pay], languageModel: stubborn(2).layer })
      const clerk = [{ call: "clerk", params: { task: "Yes, pay again" } }]
      yield* run([settle, pay, clerk, clerk, settle], { tools: [Pay, composite(Pay), Clerk] })
      assert.lengthOf(keys, 1)
    })
  )

  it.effect("a later program is refused, or gets the key", () =>
    Effect.gen(function* () {
      const [never, withKey] = [bank(Contract.irreversible), bank(keyed)]
      const [first, second] = [program(`await tools.pay({ to: "ada" })`), program(`return tools.pay({to:"ada"})`)]
      const { results } = yield* run([first, second, first], { tools: [never.Pay], code: CodeMode.tool })
      assert.match(JSON.stringify(results[1]), /refused.*may already have happened/)
      yield* run([first, first], { tools: [withKey.Pay], code: CodeMode.tool })
      assert.deepStrictEqual([never.keys.length, withKey.keys], [1, [withKey.keys[0], withKey.keys[0]]])
    })
  )

  it.effect("a caller does not run again if that would repeat its other changes", () =>
    Effect.gen(function* () {
      const [mail, paid] = [bank(Contract.irreversible, {}, 0, "mail"), bank(keyed)]
      const { results } = yield* run([settle, settle], { tools: [composite(mail.Pay, paid.Pay)] })
      assert.deepStrictEqual([mail.keys.length, paid.keys.length, results[1].outcome], [1, 1, "Refused"])
    })
  )

  it.effect("a caller with only keyed changes runs again under all their keys", () =>
    Effect.gen(function* () {
      const [hold, paid] = [bank(keyed, {}, 0, "hold"), bank(keyed)]
      yield* run([settle, settle], { tools: [composite(hold.Pay, paid.Pay)] })
      for (const { keys } of [hold, paid]) assert.deepStrictEqual(keys, [keys[0], keys[0]])
    })
  )

  it.effect(
    "a caller that gives its call other parameters each time is held back too, until a person has written",
    () =>
      Effect.gen(function* () {
        const { keys, Pay } = bank(Contract.irreversible, {}, 1, "stamp")
        const chat = chatIn(
          Log.memory(),
          { tools: [composite(Pay)], holdRepeats: "message" },
          stubborn(2, () => settle)
        )
        yield* chat.post("Settle")
        assert.lengthOf(keys, 1)
        yield* chat.post("Yes, again")
        assert.lengthOf(keys, 2)
      })
  )
})

describe("in a chat", () => {
  for (const [name, logOf] of [
    ["at a bookmark", (log: Log.Log) => log],
    ["in a new process", (log: Log.Log) => ({ ...log })]
  ] as const)
    it.effect(`with "message", a message after the refusal allows one repeat under a new key, ${name}`, () =>
      Effect.gen(function* () {
        const [log, { keys, Pay }] = [Log.memory(), bank(Contract.irreversible)]
        const post = (text: string, times: number) =>
          chatIn(logOf(log), { tools: [Pay], holdRepeats: "message" }, stubborn(times)).post(text)
        yield* post("Pay", 1)
        for (const text of ["Hello", "Nice weather"]) yield* post(text, 0)
        yield* post("Try again", 2)
        assert.lengthOf(keys, 1)
        yield* post("Yes, pay again", 3)
        assert.lengthOf(new Set(keys), 2)
        yield* post("And once more", 1)
        assert.lengthOf(keys, 3)
        yield* post("Again", 1)
        assert.lengthOf(keys, 3)
      })
    )

  it.effect("one message allows one of two equal calls in a turn", () =>
    Effect.gen(function* () {
      const [log, { keys, Pay }] = [Log.memory(), bank(Contract.irreversible)]
      yield* chatIn(log, { tools: [Pay] }, stubborn(2)).post("Pay")
      yield* chatIn(
        log,
        { tools: [Pay], holdRepeats: "message" },
        stubborn(1, () => [...pay, ...pay])
      ).post("Yes")
      assert.lengthOf(keys, 2)
    })
  )

  const entryOf = (log: Log.Log, key: string) =>
    Effect.map(log.read("chat-1"), (ticks) => {
      const parts = (ticks as Array<any>).flatMap(({ parts }) => parts)
      const { run: place } = parts.find((part) => JSON.stringify(part.events).includes(JSON.stringify(key)))
      return entryId("chat-1", { place, tool: "pay", key }, "doubt")
    })

  it.effect("the success of a keyed repeat closes the entry", () =>
    Effect.gen(function* () {
      const [log, { keys, Pay }] = [Log.memory(), bank(keyed)]
      yield* chatIn(log, { tools: [Pay] }, stubborn(2)).post("Pay")
      const closing = (yield* readRecords(log, "chat-1")).closingOf(yield* entryOf(log, keys[0]!))
      assert.include(closing, { as: "happened", through: "repeat" })
    })
  )

  for (const [as, paid] of [
    ["notHappened", 2],
    ["happened", 1]
  ] as const)
    it.effect(
      `a loose end that was closed as ${as} leads to ${paid} payments, and earlier turns replay as they were`,
      () =>
        Effect.gen(function* () {
          const [log, { keys, Pay }] = [Log.memory(), bank(Contract.irreversible)]
          yield* chatIn(log, { tools: [Pay] }, stubborn(1)).post("Pay")
          yield* closeEntry(log, "chat-1", yield* entryOf(log, keys[0]!), { as, at: 0 })
          const chat = chatIn(log, { tools: [Pay] }, stubborn(1))
          yield* chat.post("Pay")
          yield* chat.run
          assert.lengthOf(keys, paid)
        })
    )

  it.effect("an approval warns of equal calls and other loose ends, without their secrets", () =>
    Effect.gen(function* () {
      const [log, { Pay }] = [Log.memory(), bank(Contract.irreversible, { approval: "always" }, 2)]
      const model = stubborn(1, (text) =>
        text.includes("Bob") ? [{ call: "pay", params: { to: "bob", pin: "1234" } }] : pay
      )
      const chat = chatIn(log, { tools: [Pay], strict: false }, model)
      const prompts: Array<string> = []
      for (const text of ["Bob", "Ada", "Ada", "Ada"]) {
        const [question] = suspendedBy(yield* Effect.flip(chat.post(text)))
        prompts.push(question!.prompt)
        yield* Session.answer(log, "chat-1", question!.id, true)
        yield* chat.run
      }
      assert.notInclude(prompts[0], "\n")
      assert.deepStrictEqual(prompts[3]!.replaceAll("1970-01-01 00:00:00 UTC", "T").split("\n").slice(1), [
        `An equal call of T may have happened.`,
        "An equal call of T has succeeded.",
        `Another call of T, with {"pin":"<redacted>","to":"bob"}, may have happened.`
      ])
    })
  )

  for (const [name, contractOf] of [
    ["irreversible", () => Contract.irreversible],
    ["keyed", () => keyed],
    ["probed", (keys: Array<string>) => probing(({ key }) => Effect.succeed(keys.includes(key)))]
  ] as const)
    it.effect(`no crash at any tick makes a second change: ${name}`, () =>
      Effect.gen(function* () {
        for (let at = 0; ; at++) {
          const keys: Array<string> = []
          const handler = () => Effect.flatMap(Attempt.current, (one) => Effect.die(keys.push(one.idempotencyKey)))
          const tools = [Tool.make("pay", { parameters, contract: contractOf(keys), handler })]
          const memory = Log.memory()
          const { log, process } = mortal(memory, at)
          const first = yield* Effect.forkDetach(chatIn(log, { tools }, stubborn(3)).post("Pay"))
          while (!process.hasEnded && first.pollUnsafe() === undefined) yield* Effect.yieldNow
          if (!process.hasEnded) return assert.isAbove(at, 10)
          const end = yield* chatIn(memory, { tools }, stubborn(3)).run
          assert.strictEqual(end._tag, "Answered")
          assert.isAtMost(new Set(keys).size, 1, `at tick ${at}`)
        }
      })
    )

  it.effect("a call that a probe has cleared starts once, whenever the process ends", () =>
    Effect.gen(function* () {
      for (let at = 0; ; at++) {
        const [memory, keys] = [Log.memory(), [] as Array<string>]
        const contract = (probe: Contract.Probe) =>
          Contract.make({ effect: "additive", resource: "account", probe, landsWithin: 0 })
        yield* chatIn(memory, { tools: [bank(contract(() => Effect.fail("down"))).Pay] }, stubborn(1)).post("Pay")
        const handler = () => Effect.map(Attempt.current, (one) => keys.push(one.idempotencyKey))
        const probe: Contract.Probe = ({ key }) => Effect.succeed(keys.includes(key))
        const tools = [Tool.make("pay", { parameters, contract: contract(probe), handler })]
        const { log, process } = mortal(memory, at)
        const first = yield* Effect.forkDetach(chatIn(log, { tools }, stubborn(1)).post("Again"))
        while (!process.hasEnded && first.pollUnsafe() === undefined) yield* Effect.yieldNow
        if (process.hasEnded) yield* chatIn(memory, { tools }, stubborn(1)).run
        assert.lengthOf(keys, 1, `at tick ${at}`)
        if (!process.hasEnded) return
      }
    })
  )
})

describe("a model that repeats itself", () => {
  it.effect("reads that from the second equal write, in a turn, a plan and a program", () =>
    Effect.gen(function* () {
      const { keys, Pay } = bank(Contract.make({ effect: "additive" }), {}, 0)
      const plan = [{ call: "fanout", params: { toolscope: 1, plan: { all: [{ id: "a", ...pay[0] }] } } }]
      const { results } = yield* run([[...pay, ...pay], plan], { tools: [Pay], strict: false })
      assert.deepStrictEqual([keys.length, results[0], results[1].value], [3, "paid", "paid"])
      assert.include(results[1].message, "second equal call")
      assert.include(results[2].calls[0].message, "equal call number 3")
      const code = `await tools.pay({ to: "ada" }); await tools.pay({ to: "ada" })`
      const inCode = yield* run([[{ call: "run_code", params: { code } }]], { tools: [Pay], code: CodeMode.tool })
      assert.include(inCode.results[0].calls[1].message, "second equal call")
      const natural = yield* run([pay, pay], { tools: [bank(Contract.idempotent, {}, 0).Pay] })
      assert.deepStrictEqual(natural.results, ["paid", "paid"])
    })
  )

  it.effect("reads that from the fourth equal answer to a read", () =>
    Effect.gen(function* () {
      const answers = ["a", "a", "b", "b", "b", "b"]
      const Poll = Tool.make("poll", { contract: Contract.readOnly, handler: () => Effect.sync(() => answers.shift()) })
      const { results } = yield* run(Array(6).fill([{ call: "poll" }]), { tools: [Poll] })
      assert.deepStrictEqual(results.slice(0, 5), ["a", "a", "b", "b", "b"])
      assert.include(results[5].message, "same answer 4 times")
    })
  )

  it.effect("ends as a loop after five equal invalid calls or plans", () =>
    Effect.gen(function* () {
      for (const turn of [
        [{ call: "pay", params: { wrong: 1 } }],
        [{ call: "fanout", params: { plan: { all: 1 } } }]
      ]) {
        const { end, results } = yield* run(Array(9).fill(turn), { tools: [bank(keyed).Pay] })
        assert.deepStrictEqual([end._tag, end.turns], ["LoopDetected", 5])
        assert.include(results[3].message, "refused 4 times")
      }
    })
  )

  it.effect("cannot hammer a failing tool from a program, but the application's own program can", () =>
    Effect.gen(function* () {
      let calls = 0
      const handler = () => Effect.suspend(() => (calls++, Effect.fail("locked")))
      const Quote = Tool.make("quote", { failure: Schema.String, contract: Contract.readOnly, handler })
      const code = "for (let i = 0; i < 60; i++) { try { return await tools.quote({}) } catch {} }"
      const { results } = yield* run([[{ call: "run_code", params: { code } }]], {
        tools: [Quote],
        code: CodeMode.tool
      })
      assert.strictEqual(calls, 36)
      assert.match(results[0].calls.at(-1).message, /failed 36 times in a row/)
      yield* inThisThread()(CodeMode.run(code, [Quote]))
      assert.strictEqual(calls, 96)
    })
  )

  it.effect("reads what the writes of its failed program returned", () =>
    Effect.gen(function* () {
      const code = `(await tools.pay({ to: "ada" })).receipt.id`
      const tools = [bank(Contract.irreversible, {}, 0).Pay]
      const { results } = yield* run([[{ call: "run_code", params: { code } }]], { tools, code: CodeMode.tool })
      assert.include(results[0].calls[0], 'its change remains; it returned "paid"')
    })
  )
})
