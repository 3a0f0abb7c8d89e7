import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Authorize, Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import { Config, Context, Effect, Layer, Schedule, Schema, Stream } from "effect"
import { Prompt } from "effect/ai"
import { calling, down, inTime, makeOffice } from "./office.ts"

class User extends Context.Service<User, string>()("User") {}

describe("agent.stream", () => {
  it.effect("ends with the output, the usage, the history and the loose ends", () =>
    Effect.gen(function* () {
      const Wire = Tool.make("wire", { contract: Contract.irreversible, timeout: 100, handler: () => Effect.never })
      const Clerk = Agent.make("clerk", {
        tools: [Wire],
        output: Schema.BigInt,
        session: { budget: { calls: 9 } },
        languageModel: calling("wire", '"12"').layer
      })
      const events = yield* inTime(Stream.runCollect(Clerk.stream("Pay")))
      assert.includeMembers(
        events.map(({ _tag }) => _tag),
        ["Called", "Settled", "Text"]
      )
      const last = events.at(-1)!
      assert(last._tag === "Output")
      assert.deepStrictEqual(
        [last.output, last.usage["calls"]!.used, last.history.content.length, last.looseEnds[0]!.tool],
        [12n, 3, 4, "wire"]
      )
    })
  )

  it.effect("fails as run does after its events, and a retry continues it", () =>
    Effect.gen(function* () {
      const { did, note, Pay } = makeOffice()
      const Clerk = Agent.make("clerk", { tools: [Pay], languageModel: calling("pay", down, "Paid").layer })
      yield* Stream.runForEach(Clerk.stream("Pay"), ({ _tag }) => (_tag === "Ended" ? note(_tag) : Effect.void)).pipe(
        Effect.tapError(({ reason }) => note(reason._tag)),
        Effect.retry({ times: 1 })
      )
      assert.deepStrictEqual(did, ["pay", "Ended", "ModelFailed", "Ended"])
      const guarded = yield* Effect.flip(Stream.runDrain(Tool.guarded(Clerk, (reach) => reach).stream("Pay")))
      assert.include(guarded.message, "its guard")
    })
  )

  it.effect("pays once under Stream.retry", () =>
    Effect.gen(function* () {
      const { did, Pay } = makeOffice()
      const Clerk = Agent.make("clerk", { tools: [Pay], languageModel: calling("pay", down, "Paid").layer })
      yield* Stream.runDrain(Stream.retry(Clerk.stream("Pay"), Schedule.recurs(1)))
      assert.lengthOf(did, 1)
    })
  )
})

describe("an input of messages", () => {
  const withImage = (byte: number) =>
    Prompt.make([
      { role: "user", content: "Hello" },
      { role: "assistant", content: "Send the receipt." },
      { role: "user", content: [{ type: "file", mediaType: "image/png", data: Uint8Array.of(byte) }] }
    ])
  const Reader = Agent.make("reader", { instructions: "Read.", input: Prompt.Prompt })

  it.effect("reaches the model with its image, and an earlier history repeats no instructions", () =>
    Effect.gen(function* () {
      const model = ScriptedModel.make(["12 euros"])
      yield* Effect.provide(Fanout.call(Reader, withImage(1)), model.layer)
      yield* Effect.provide(
        Reader.run(Prompt.concat(Prompt.make([{ role: "system", content: "Read." }]), withImage(1))),
        model.layer
      )
      for (const { content } of model.prompts()) {
        assert.strictEqual(content.map(({ role }) => role).join(), "system,user,assistant,user")
        assert.deepNestedInclude({ content }, { "content[0].content": "Read.", "content[3].content[0].type": "file" })
      }
    })
  )

  it.effect("accepts the history of a run that made calls", () =>
    Effect.gen(function* () {
      const { did, Pay } = makeOffice()
      const Clerk = Agent.make("clerk", {
        input: Prompt.Prompt,
        tools: [Pay],
        languageModel: calling("pay", "Paid", "Yes").layer
      })
      const last = (yield* Stream.runCollect(Clerk.stream(Prompt.make("Pay")))).at(-1)!
      assert(last._tag === "Output")
      assert.deepStrictEqual([yield* Clerk.run(Prompt.concat(last.history, "Sure?")), did], ["Yes", ["pay"]])
    })
  )

  it.effect("does not get the stored answer for another image", () =>
    Effect.gen(function* () {
      const read = (byte: number) => Session.resumable(Reader.run(withImage(byte)), "a")
      assert.deepStrictEqual([yield* read(1), yield* read(1)], ["12", "12"])
      assert.include((yield* Effect.flip(read(2))).message, "use another session id")
    }).pipe(Effect.provide([Log.layerMemory, ScriptedModel.layer(["12", "13"])]))
  )
})

describe("computed instructions", () => {
  it.effect("are read once in a run, may fail like a model, and do not matter to a replay", () =>
    Effect.gen(function* () {
      const { did, note, Pay } = makeOffice()
      const model = calling("pay", down, "Paid")
      const instructions = Effect.fn(function* (task: string) {
        const user = yield* Effect.delay(Effect.service(User), 200)
        yield* note(user)
        return user === "nobody" ? yield* Effect.fail("secret") : `${task} for ${user}.`
      })
      const job = Session.resumable(
        Agent.make("clerk", { instructions, tools: [Pay], languageModel: model.layer }).run("Pay"),
        "a"
      )
      const as = (user: string) => inTime(Effect.provideService(job, User, user))
      yield* Effect.flip(as("Ada"))
      const { message } = yield* Effect.flip(as("nobody"))
      assert.include(message, "the instructions have failed")
      assert.notInclude(message, "secret")
      assert.deepStrictEqual([yield* as("Dr Ada"), yield* as("nobody")], ["Paid", "Paid"])
      assert.deepStrictEqual(did, ["Ada", "pay", "nobody", "Dr Ada"])
      assert.match(
        model
          .prompts()
          .map(({ content }) => JSON.stringify(content[0]))
          .join(),
        /Pay for Ada.*Pay for Ada.*Pay for Dr Ada/
      )
    }).pipe(Effect.provide(Log.layerMemory))
  )

  it.effect("may be an Effect, also in a call", () =>
    Effect.gen(function* () {
      const model = ScriptedModel.make(["Hi"])
      const Greeter = Agent.make("greeter", { instructions: User, languageModel: model.layer })
      yield* Effect.provideService(Fanout.call(Greeter, "Hi"), User, "Ada")
      assert.strictEqual(model.prompts()[0]!.content[0]!.content, "Ada")
    })
  )
})

it.effect("a model whose layer lacks its configuration makes the run invalid", () =>
  Effect.gen(function* () {
    const languageModel = Layer.unwrap(Effect.as(Config.String("NO_SUCH_KEY"), ScriptedModel.layer([])))
    const { message, reason } = yield* Effect.flip(Agent.make("a", { languageModel }).run("Hi"))
    assert.deepNestedInclude(reason, { _tag: "Invalid", "error.cause._tag": "ConfigError" })
    assert.include(message, "NO_SUCH_KEY")
  })
)

describe("a rule", () => {
  const allowing = Authorize.layer(() => "allow")
  const byUser = () => User.useSync((user) => (user === "Ada" ? "allow" : "deny"))
  const [ada, bob] = [Layer.succeed(User, "Ada"), Layer.succeed(User, "Bob")]
  const wirings: Record<string, readonly [Authorize.Rule<User, unknown>, Layer.Layer<User>, number, string?]> = {
    "that is required denies if its layer is dropped": [
      Authorize.required,
      Layer.provide(ada, allowing),
      0,
      "Authorize.layer"
    ],
    "that is required lets its layer allow": [Authorize.required, Layer.merge(ada, allowing), 1],
    "that is required lets its layer deny": [Authorize.required, Layer.provideMerge(Authorize.layer(byUser), bob), 0],
    "allows by the services of the run": [byUser, ada, 1],
    "denies by the services of the run": [byUser, bob, 0]
  }
  for (const [what, [authorize, layer, payments, reason = ""]] of Object.entries(wirings))
    it.effect(what, () =>
      Effect.gen(function* () {
        const [{ did, Pay }, model] = [makeOffice(), calling("settle", "Done")]
        const Settle = Tool.composite("settle", { tools: [Pay], handler: () => Fanout.call(Pay) })
        yield* Effect.provide(Agent.make("clerk", { tools: [Settle], authorize }).run("Pay"), [layer, model.layer])
        assert.lengthOf(did, payments)
        assert.include(JSON.stringify(model.prompts()[1]), reason)
      })
    )
})

for (const options of [
  { needsApproval: true },
  { authorise: () => "deny" },
  { budget: { calls: 1 } },
  { fanout: { aproval: "always" } },
  { model: { maxCost: 1 } }
])
  it.effect(`an agent refuses the lost safeguard in ${Object.keys(options).join()}`, () =>
    Effect.gen(function* () {
      assert.throws(() => Agent.make("a", options as {}), /Agent.make\("a"\).*would guard nothing/)
      const run = Agent.run({ prompt: "Hi", tools: [], ...(options as {}) })
      assert.include(
        (yield* Effect.flip(Effect.provide(run, ScriptedModel.layer(["Hi"])))).message,
        "would guard nothing"
      )
    })
  )

it.effect.each([
  [{ instructions: Effect.succeed("Never pay.") }, "instructions must be a string"],
  [{ instructions: ["Never pay."] }, "instructions must be a string"],
  [{ model: ScriptedModel.layer(["Local"]) }, "model holds only settings"]
] as const)("Agent.run asks no model if it would ignore its instructions or its model (%#)", ([options, message]) =>
  Effect.gen(function* () {
    const run = Agent.run({ prompt: "Hi", tools: [], ...(options as {}) })
    assert.include((yield* Effect.flip(Effect.provide(run, ScriptedModel.layer(["Hi"])))).message, message)
  })
)

it.effect("run and stream refuse a safeguard after the input, but not the index of a list", () =>
  Effect.gen(function* () {
    const { did, Pay } = makeOffice()
    const Clerk = Agent.make("clerk", { tools: [Pay], languageModel: calling("pay", "Paid").layer })
    const args = ["Pay", { authorize: () => "deny" }] as unknown as [string]
    for (const run of [Effect.asVoid(Clerk.run(...args)), Stream.runDrain(Clerk.stream(...args))])
      assert.include((yield* Effect.flip(run)).message, "authorize, so it would guard nothing")
    assert.isEmpty(did)
    assert.deepStrictEqual(yield* Effect.forEach(["Pay"], Clerk.run), ["Paid"])
  })
)
