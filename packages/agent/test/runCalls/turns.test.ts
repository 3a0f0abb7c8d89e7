/**
 * The results of a turn under `AiTools.runCalls`, and the rules that stay those of `effect/ai`. The table of paths has the rules
 * that it shares with agents.
 */
import { assert, describe, it } from "@effect/vitest"
import { AiTools, ScriptedModel } from "@toolscope/agent"
import { Authorize, Contract, Log, Plan, Questions, type Report } from "@toolscope/core"
import { AiError, Chat, LanguageModel, Prompt, Tool } from "effect/ai"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import { Persistence } from "effect/persistence"
import * as Schema from "effect/Schema"
import * as SchemaGetter from "effect/SchemaGetter"
import * as Stream from "effect/Stream"
import {
  call,
  declare,
  fails,
  forms,
  Http,
  makeShop,
  type Parts,
  paying,
  readIn,
  resultsIn,
  script,
  shape,
  test
} from "./shop.ts"

const { readOnly } = Contract
const overloaded = {
  fail: AiError.make({
    module: "test",
    method: "ask",
    reason: new AiError.InternalProviderError({ description: "overloaded" })
  })
}

const yesTo = (parts: Parts, times = 1): Prompt.RawInput => {
  const requests = parts.filter((part) => part.type === "tool-approval-request")
  const content = requests.map(({ approvalId }) => Prompt.toolApprovalResponsePart({ approvalId, approved: true }))
  return [Prompt.toolMessage({ content: Array.from({ length: times }, () => content).flat() })]
}

describe.each(forms)("in %s", (form, reply) => {
  const once = (shop: ReturnType<typeof makeShop>, turn: ScriptedModel.Turn, options?: AiTools.RunCallsOptions) =>
    Effect.flatMap(Chat.empty, (chat) => reply(chat, { toolkit: shop.toolkit }, AiTools.runCalls(options as {}))).pipe(
      Effect.provide([shop.handlers, script(turn)])
    )

  it.effect.each(["error", "return"])(
    'every call gets a result of a declared type, under failureMode "%s"',
    (failureMode) =>
      test(function* (warnings) {
        const shop = makeShop(
          [declare("malformed", readOnly, { failureMode }), () => Effect.succeed(7)],
          [declare("hangs", readOnly, { failureMode }), () => Effect.never],
          [declare("dies", paying, { failureMode }), () => Effect.die(new Error("the password is hunter2"))],
          [declare("declined", paying, { failureMode }), () => fails(402)],
          [declare("lost", paying, { failureMode }), () => fails(502)],
          [declare("dated", readOnly, { failureMode, success: Schema.Date }), () => Effect.succeed(new Date(0))]
        )
        const calls = [...Object.keys(shop.toolkit.tools).map((name) => call(name)), call("lost", 7)]
        const parts = yield* once(shop, calls, { timeout: "1 second" })
        const results = resultsIn(parts)
        const expected = [
          /string/,
          /no answer within 1000 ms/,
          /internal error\. It may have/,
          /^{"_tag":"Http","status":402}$/,
          /may have happened.*502/,
          /^"1970/,
          /Not run: invalid parameters/
        ]
        assert.lengthOf(results, expected.length)
        readIn(parts).forEach((read, i) => assert.match(read, expected[i]!))
        assert.deepStrictEqual([results[3]!.result, results[5]!.result], [new Http({ status: 402 }), new Date(0)])
        for (const i of [0, 1, 2, 4, 6])
          assert.isTrue(results[i]!.isFailure && Schema.is(Tool.ExecutionFailure)(results[i]!.result))
        assert.notInclude(JSON.stringify(parts), "hunter2")
        assert.include(warnings.join(), "hunter2")
        assert.include(warnings.join(), "put AiTools.conversation(chatId) around the loop")
        if (form === "a Stream") assert.strictEqual(parts.at(-1)!.type, "finish")
      })()
  )

  it.effect(
    "adds no timeout and no limit, keeps the generation's concurrency, and holds no tool without a contract",
    test(function* (warnings) {
      const seen = { running: 0, most: 0 }
      const slow = Effect.gen(function* () {
        seen.most = Math.max(seen.most, ++seen.running)
        yield* Effect.sleep("35 seconds")
        seen.running--
        return yield* fails(502)
      })
      const shop = makeShop([Tool.make("plain", shape), () => slow])
      for (const [concurrency, count] of [
        [undefined, 20],
        [2, 3]
      ] as const) {
        seen.most = 0
        const calls = Array.from({ length: count }, () => call("plain"))
        const request = { toolkit: shop.toolkit, ...(concurrency && { concurrency }) }
        const parts = yield* Effect.provide(reply(yield* Chat.empty, request, AiTools.runCalls()), [
          shop.handlers,
          script(calls)
        ])
        assert.deepStrictEqual(
          [seen.most, new Set(readIn(parts))],
          [concurrency ?? count, new Set(['{"_tag":"Http","status":502}'])]
        )
      }
      assert.isEmpty(warnings)
    })
  )

  it.effect(
    "gives each handler the provider's id, also if the provider repeats it",
    test(function* () {
      const shop = makeShop([
        declare("echo", readOnly),
        ({ order }, { toolCallId }) => Effect.succeed(`${toolCallId} ${order}`)
      ])
      const parts = yield* once(shop, [
        { ...call("echo", "a"), id: "0" },
        { ...call("echo", "b"), id: "0" }
      ])
      assert.deepStrictEqual(
        resultsIn(parts).map(({ id, result }) => [id, result]),
        [
          ["0", "0 a"],
          ["0", "0 b"]
        ]
      )
    })
  )

  it.effect(
    "a plan stops the loser of a race, leaves a call out, and is reported",
    test(function* () {
      const shop = makeShop(
        [declare("fast", readOnly)],
        [declare("slow", readOnly), () => Effect.never],
        [declare("pay", paying)]
      )
      const reports: Array<Report.Report> = []
      const parts = yield* once(shop, [call("fast"), call("slow"), call("pay")], {
        plan: (calls) => Plan.firstSuccess(calls.slice(0, 2).map(({ plan }) => plan)),
        onReport: (report) => Effect.sync(() => assert.fail(`a bug after ${reports.push(report)} report`))
      })
      assert.match(readIn(parts).join("\n"), /^"done"\n.*call_1_1.*\n.*left this call out of its plan/)
      assert.deepStrictEqual([shop.did.includes("pay"), reports.map(({ status }) => status)], [false, ["succeeded"]])
    })
  )

  it.effect(
    "a plan that throws, or is invalid, runs nothing",
    test(function* (warnings) {
      const shop = makeShop([declare("pay", paying)])
      const plans: Array<AiTools.RunCallsOptions["plan"] & {}> = [
        () => assert.fail("a bug"),
        (calls) => Plan.atomic(calls[0]!.plan)
      ]
      for (const plan of plans) assert.match(readIn(yield* once(shop, [call("pay")], { plan }))[0]!, /Not run: the/)
      assert.deepStrictEqual([shop.did, warnings.length], [[], 2])
    })
  )

  it.effect(
    "a stop undoes an unfinished atomic, and is reported",
    test(function* () {
      const undone: Array<string> = []
      const booking = Contract.compensable({ compensate: () => Effect.sync(() => undone.push("book")) })
      const shop = makeShop([declare("book", booking)], [declare("wait", readOnly), () => Effect.never])
      yield* once(shop, [call("book"), call("wait")], {
        plan: (calls) => Plan.atomic(Plan.all(calls.map(({ plan }) => plan))),
        onReport: ({ status }) => Effect.sync(() => void undone.push(status))
      }).pipe(Effect.timeoutOption("1 second"))
      assert.deepStrictEqual(undone, ["book", "interrupted"])
    })
  )

  it.effect(
    "gives no early success to a call that a later failure undoes",
    test(function* () {
      const booking = Contract.compensable({ compensate: () => Effect.void })
      const shop = makeShop(
        [declare("book", booking)],
        [declare("look", readOnly), () => Effect.delay(fails(404), 1_000)]
      )
      const parts = yield* once(shop, [call("book"), call("look")], {
        plan: (calls) => Plan.atomic(Plan.all(calls.map(({ plan }) => plan)))
      })
      assert.match(readIn(parts).join(), /was undone.*404/)
    })
  )

  it.effect.each([{ attempts: 3 }, { cohorts: 2 }])(
    "the budget %o ends the loop once every call has its result",
    (budget) =>
      test(function* () {
        const { did, handlers, toolkit } = makeShop([declare("look", readOnly)])
        const model = ScriptedModel.make(() => [call("look", "a"), call("look", "b")])
        const chat = yield* Chat.empty
        const loop = Effect.provide(reply(chat, { toolkit }, AiTools.runCalls({ budget }), 10), [handlers, model.layer])
        const error = yield* Effect.flip(loop)
        assert.instanceOf(error, AiTools.BudgetError)
        assert.match(error.message, /budget/)
        const history = yield* chat.exportJson
        const counts = ["tool-call", "tool-result"].map((type) => history.split(`"${type}"`).length - 1)
        const turns = "attempts" in budget ? 2 : 3
        assert.deepStrictEqual([did.length, model.prompts().length, counts], [turns + 1, turns, [2 * turns, 2 * turns]])
      })()
  )

  it.effect(
    "a truncated response runs nothing, and has one result for each call",
    test(function* () {
      const shop = makeShop([declare("pay", paying)])
      const calls = ["a", "b", "c"].map((order) => ({ ...call("pay", order), after: 10 }))
      const read = readIn(yield* once(shop, { calls, finish: "length" }))
      assert.deepStrictEqual([shop.did, read.map((one) => one.includes("length"))], [[], [true, true, true]])
    })
  )

  it.effect(
    "leaves the tools of clients and providers alone, and runs a provider's tool that needs a handler",
    test(function* () {
      const defined = (customName: string, requiresHandler: boolean) =>
        (
          Tool.providerDefined({
            id: `test.${customName}`,
            customName,
            providerName: customName,
            requiresHandler,
            ...shape
          }) as any
        )({})
      const shop = makeShop(
        [Tool.make("confirm", { ...shape, execution: "client" })],
        [defined("search", false)],
        [defined("shell", true)]
      )
      const parts = yield* once(shop, [call("confirm"), { ...call("search"), providerExecuted: true }, call("shell")])
      assert.deepStrictEqual([shop.did, resultsIn(parts).map(({ name }) => name)], [["shell"], ["shell"]])
    })
  )

  it.effect(
    "approved calls form one later fan-out, which no second yes and no retry repeats",
    test(function* () {
      const { did, handlers, toolkit } = makeShop(
        [declare("pay", paying, { needsApproval: true })],
        [declare("look", readOnly)]
      )
      const sizes: Array<number> = []
      const around = AiTools.runCalls({ onReport: ({ calls }) => Effect.sync(() => void sizes.push(calls.length)) })
      const chat = yield* Chat.empty
      const asked = yield* Effect.provide(reply(chat, { toolkit }, around), [
        handlers,
        script([call("pay", "a"), call("look"), call("pay", "b")])
      ])
      assert.deepStrictEqual(did, ["look"])
      const history = yield* chat.exportJson
      const answer = Effect.flatMap(Chat.fromJson(history), (copy) =>
        reply(copy, { toolkit, prompt: yesTo(asked, 2) }, (loop) => loop)
      )
      const parts = yield* Effect.provide(around(Effect.retry(answer, { times: 1 })), [
        handlers,
        script(overloaded, "Paid.")
      ])
      assert.deepStrictEqual(
        [did, sizes, new Set(readIn(parts))],
        [["look", "pay", "pay"], [1, 2], new Set(['"done"'])]
      )
    })
  )

  it.effect(
    "with a log, a request that is sent again does not repeat its approved call",
    test(function* () {
      const { did, handlers, toolkit } = makeShop([declare("pay", paying, { needsApproval: true })])
      const around = (loop: any) => loop.pipe(AiTools.runCalls(), AiTools.conversation("chat"))
      yield* Effect.gen(function* () {
        for (const paid of [1, 2]) {
          const chat = yield* Chat.empty
          const asked = yield* Effect.provide(reply(chat, { toolkit }, around), script([call("pay")]))
          const history = yield* chat.exportJson
          const send = Effect.flatMap(Chat.fromJson(history), (copy) =>
            reply(copy, { toolkit, prompt: yesTo(asked) }, around)
          )
          const [first, second] = yield* Effect.provide(Effect.all([send, send]), script("Paid."))
          assert.match(`${readIn(first)[0]} ${readIn(second)[0]}`, /^"done".*already happened/)
          assert.lengthOf(did, paid)
        }
      }).pipe(Effect.provide([handlers, Log.layerMemory]))
    })
  )

  it.effect.each([
    ["a success", "message", Effect.succeed("done")],
    ["a lost answer", "message", fails(502)],
    ["an error that says nothing", true, Effect.fail("oops")]
  ] as const)(
    "after %s, no copy of an approval counts as a message that allows its call again",
    ([, holdRepeats, end]) =>
      test(function* () {
        const { did, handlers, toolkit } = makeShop([
          declare("pay", Contract.irreversible, { needsApproval: true, failure: Schema.Union([Http, Schema.String]) }),
          () => end
        ])
        const around = (loop: any) => loop.pipe(AiTools.runCalls(), AiTools.conversation("chat", { holdRepeats }))
        const approve = Effect.fnUntraced(function* (copies: number) {
          const chat = yield* Chat.empty
          const asked = yield* Effect.provide(reply(chat, { toolkit }, around), script([call("pay")]))
          const send = Effect.flatMap(Effect.flatMap(chat.exportJson, Chat.fromJson), (copy) =>
            Effect.provide(reply(copy, { toolkit, prompt: yesTo(asked) }, around), script("Paid."))
          )
          yield* Effect.replicateEffect(send, copies)
          return did.length
        })
        const paid = yield* Effect.provide(Effect.all([approve(4), approve(1)]), [handlers, Log.layerMemory])
        assert.deepStrictEqual(paid, [1, 2])
      })()
  )

  it.effect(
    "parameters that keep effect/ai from asking for an approval do not run",
    test(function* () {
      const parameters = Schema.Struct({ order: Schema.Finite })
      const shop = makeShop([declare("pay", paying, { parameters, needsApproval: () => true })])
      assert.match(readIn(yield* once(shop, [call("pay", "7")]))[0]!, /invalid parameters/)
      assert.isEmpty(shop.did)
    })
  )

  it.effect(
    "accepts schemas that only decode, or that need services",
    test(function* () {
      class Prefix extends Context.Service<Prefix, string>()("Prefix") {}
      const add = SchemaGetter.transformEffect((text: string) => Prefix.useSync((prefix) => prefix + text))
      const through = (encode: any) => Schema.String.pipe(Schema.decodeTo(Schema.String, { decode: add, encode }))
      const parameters = Schema.Struct({ order: through(SchemaGetter.forbidden(() => "it only decodes")) })
      const shop = makeShop([
        declare("pay", paying, { parameters, success: through(add) }),
        ({ order }) => Effect.succeed(order)
      ])
      const pay = Effect.provideService(once(shop, [call("pay")]), Prefix, "#")
      assert.deepInclude(resultsIn(yield* pay)[0], { isFailure: false, result: "#1", encodedResult: "##1" })
      const editing = Questions.answering(({ id }, { answer }) =>
        answer(id, { approved: true, params: { order: "2" } })
      )
      assert.match(readIn(yield* Effect.provide(pay, [editing, Authorize.layer(() => "ask")]))[0]!, /other parameters/)
      assert.lengthOf(shop.did, 1)
    })
  )

  it.effect(
    "tells the model of a person's edit, and denies a question that nobody can answer",
    test(function* (warnings) {
      const shop = makeShop(
        [declare("pay", paying), ({ order }) => Effect.succeed(`paid ${order}`)],
        [declare("look", readOnly)]
      )
      const turn = Effect.provide(
        once(shop, [call("pay"), call("look")]),
        Authorize.layer(({ tool }) => (tool === "pay" ? "ask" : "allow"))
      )
      const editing = Questions.answering(({ id }, { answer }) =>
        answer(id, { approved: true, params: { order: "2" } })
      )
      assert.match(readIn(yield* Effect.provide(turn, editing))[0]!, /A person changed the parameters.*paid 2/)
      for (const policy of [Layer.empty, Questions.suspend])
        assert.match(readIn(yield* Effect.provide(turn, policy)).join(), /execution-denied.*nobody can answer.*"done"$/)
      assert.include(warnings.join(), "provide Questions.answering")
    })
  )

  it.effect(
    "a persisted chat keeps the results",
    test(function* () {
      const { handlers, toolkit } = makeShop([declare("pay", paying), () => fails(502)], [declare("look", readOnly)])
      yield* Effect.gen(function* () {
        const store = yield* Chat.Persistence
        yield* reply(yield* store.getOrCreate("7"), { toolkit }, AiTools.runCalls(), 2)
        assert.match(yield* (yield* store.get("7")).exportJson, /^(?=.*may have happened)(?=.*"result":"done").*Sorry/)
      }).pipe(
        Effect.provide([handlers, script([call("pay"), call("look")], "Sorry.")]),
        Effect.provide(Layer.provide(Chat.layerPersisted({ storeId: "chats" }), Persistence.layerBackingMemory))
      )
    })
  )
})

it.effect(
  "a stream gets preliminary results and early successes while other calls still run",
  test(function* () {
    const { handlers, toolkit } = makeShop(
      [declare("fast", readOnly)],
      [declare("slow", readOnly), (_, { preliminary }) => Effect.andThen(preliminary("half"), Effect.never)]
    )
    const parts = yield* LanguageModel.streamText({ prompt: "Go", toolkit }).pipe(
      AiTools.runCalls(),
      Stream.filter(({ type }) => type === "tool-result"),
      Stream.take(2),
      Stream.runCollect,
      Effect.provide([handlers, script([call("slow"), call("fast")])])
    )
    assert.sameDeepMembers(
      parts.map(({ preliminary, result }: any) => [preliminary, result]),
      [
        [true, "half"],
        [false, "done"]
      ]
    )
  })
)

it.effect(
  "generateObject runs the calls beside its object, and none if it fails",
  test(function* () {
    const { did, handlers, toolkit } = makeShop([declare("pay", paying)])
    const ask = (text: string, allowEmpty: boolean): Effect.Effect<any, any, any> =>
      LanguageModel.generateObject({
        prompt: "Go",
        toolkit,
        allowEmpty,
        schema: Schema.Struct({ ok: Schema.Boolean })
      }).pipe(AiTools.runCalls(), Effect.provide([handlers, script({ text, calls: [call("pay")] })]))
    assert.strictEqual((yield* Effect.flip(ask("", false))).reason._tag, "StructuredOutputError")
    assert.isEmpty(did)
    const [full, empty] = [yield* ask('{"ok":true}', false), yield* ask("", true)]
    assert.deepStrictEqual([full.value, empty.value._tag], [{ ok: true }, "None"])
    assert.deepStrictEqual(
      [full, empty].map(({ content }) => readIn(content)),
      [['"done"'], ['"done"']]
    )
  })
)

it.effect(
  "what a handler forks into its scope outlives the call",
  test(function* () {
    const forked: Array<Fiber.Fiber<never>> = []
    const { handlers, toolkit } = makeShop([
      declare("watch", readOnly),
      () => Effect.map(Effect.forkScoped(Effect.never), (fiber) => `watching ${forked.push(fiber)}`)
    ])
    yield* Effect.gen(function* () {
      yield* AiTools.runCalls()(LanguageModel.generateText({ prompt: "Go", toolkit }))
      assert.isUndefined(forked[0]!.pollUnsafe())
    }).pipe(Effect.scoped, Effect.provide([handlers, script([call("watch")])]))
  })
)
