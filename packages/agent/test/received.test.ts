/**
 * Calls as providers and models really write them: with repeated ids, and with arguments that are not JSON.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { calls, callsIn, resultsIn } from "./support.ts"

const world = () => {
  const written: Array<string> = []
  const Write = Tool.make("write", {
    parameters: Schema.Struct({ text: Schema.String }),
    contract: Contract.idempotent,
    handler: ({ text }) => Effect.sync(() => void written.push(text))
  })
  const run = (
    turns: ReadonlyArray<ScriptedModel.Turn>,
    options: Pick<Agent.Options<ReadonlyArray<Tool.Any>>, "repair"> = {}
  ) =>
    Effect.map(
      Effect.provide(
        Agent.run({ prompt: "Write", tools: [Write], strict: false, ...options }),
        ScriptedModel.layer([...turns, "Done."])
      ),
      ({ history }) => history
    )
  return { run, written }
}

describe("calls with the same id", () => {
  it.effect("all run, and each has a result, also if the ids repeat in the next turn or are empty", () =>
    Effect.gen(function* () {
      const { run, written } = world()
      const turn = (...texts: ReadonlyArray<string>) =>
        texts.map((text) => ({ id: "write:0", call: "write", params: { text } }))
      const empty = calls(["", "write", { text: "e" }], ["", "write", { text: "f" }], ["", "write", { text: "f" }])
      const history = yield* run([turn("a", "b"), turn("a", "c"), empty])
      assert.deepStrictEqual(written, ["a", "b", "a", "c", "e", "f", "f"])
      const ids = callsIn(history)
      assert.strictEqual(new Set(ids).size, 7)
      assert.deepStrictEqual(
        resultsIn(history).map(({ id }) => id),
        ids
      )
    })
  )
})

const broken = '{"text":"say "hi""}'
const argumentsIn = (history: Parameters<typeof callsIn>[0]) =>
  history.content.flatMap((message) =>
    message.role === "assistant"
      ? message.content.flatMap((part) => (part.type === "tool-call" ? [part.params] : []))
      : []
  )

describe("arguments that are not JSON", () => {
  it.effect("are explained to the model, with the position, and stay in the conversation as an object", () =>
    Effect.gen(function* () {
      const { run, written } = world()
      const history = yield* run([calls(["1", "write", broken])])
      assert.deepStrictEqual(written, [])
      assert.match(
        String(resultsIn(history)[0]!.result.message),
        /^Not run: the arguments are not JSON: .*position 14.*\. Write them again/
      )
      assert.deepStrictEqual(argumentsIn(history), [{ invalid: broken }])
    })
  )

  it.effect("because they end early may be cut off, and the model reads that", () =>
    Effect.gen(function* () {
      const { run, written } = world()
      const history = yield* run([calls(["1", "write", '{"text":"say'], ["2", "write", { text: "a" }])])
      assert.deepStrictEqual(written, ["a"])
      assert.match(
        String(resultsIn(history)[0]!.result.message),
        /^Not run: the arguments end too early: .*\. If your answer was cut off, make fewer or shorter calls at a time/
      )
    })
  )

  it.effect("may be repaired by the application", () =>
    Effect.gen(function* () {
      const { run, written } = world()
      const repair = ({ name, text }: Agent.BrokenArguments) =>
        name === "write" && text === broken ? { text: 'say "hi"' } : undefined
      const history = yield* run([calls(["1", "write", broken], ["2", "write", "{"])], { repair })
      assert.deepStrictEqual(written, ['say "hi"'])
      assert.deepStrictEqual(
        resultsIn(history).map(({ isFailure }) => isFailure),
        [false, true]
      )
    })
  )

  it.effect("have a position, whatever the mistake is", () =>
    Effect.gen(function* () {
      const texts = ['{"text": True}', "position 99", '{"text":[1,]}', "undefined"]
      const history = yield* world().run([texts.map((params) => ({ call: "write", params }))])
      assert.deepStrictEqual(
        resultsIn(history).map(({ result }) => /not JSON: .* at position (\d+)/.exec(String(result.message))?.[1]),
        ["9", "0", "11", "0"]
      )
    })
  )

  it.effect("may be repaired to JSON text", () =>
    Effect.gen(function* () {
      const { run, written } = world()
      yield* run([calls(["1", "write", "{'text':'a'}"])], { repair: ({ text }) => text.replaceAll("'", '"') })
      assert.deepStrictEqual(written, ["a"])
    })
  )

  it.effect("stay as the model wrote them if the repair returns a promise, an Effect or broken text", () =>
    Effect.gen(function* () {
      const repairs = [async () => ({ text: "a" }), () => Promise.reject(new Error("no")), () => Effect.void, () => "{"]
      for (const repair of repairs) {
        const history = yield* world().run([calls(["1", "write", broken])], { repair: repair as never })
        assert.deepStrictEqual(argumentsIn(history), [{ invalid: broken }])
      }
    })
  )

  it.effect("because a number in them is too large affect no other call", () =>
    Effect.gen(function* () {
      const { run, written } = world()
      const large = { text: JSON.parse("1e400") as number }
      const history = yield* run([
        calls(["1", "write", large], ["2", "write", '{"text":1e400}'], ["3", "write", { text: "a" }])
      ])
      assert.deepStrictEqual(written, ["a"])
      const [first, second] = resultsIn(history)
      for (const { result } of [first!, second!]) assert.include(result.message, "/text")
    })
  )

  it.effect("are no obstacle if they are an object written as text", () =>
    Effect.gen(function* () {
      const { run, written } = world()
      const twice = JSON.stringify('{"text":"b"}')
      yield* run([calls(["1", "write", '{"text":"a"}'], ["2", "write", twice])])
      assert.deepStrictEqual(written, ["a", "b"])
    })
  )

  it.effect("are no obstacle if the tool needs none", () =>
    Effect.gen(function* () {
      const Look = Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.succeed("seen") })
      const none = ["", " ", "null", null].map((text, i) => [String(i), "look", text as never] as const)
      const run = Agent.run({ prompt: "Look", tools: [Look] })
      const { history } = yield* Effect.provide(run, ScriptedModel.layer([calls(...none), "Done."]))
      assert.deepStrictEqual(
        resultsIn(history).map(({ result }) => result.value ?? result),
        none.map(() => "seen")
      )
    })
  )
})
