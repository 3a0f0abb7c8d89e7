/**
 * The option `code`: what the model is offered, and what it reads of a program.
 */
import { assert, describe, expect, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { CodeMode } from "@toolscope/code"
import { Contract, Log, Plan, Questions, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { office, programs } from "../../../code/test/office.ts"
import { calls, resultsOf } from "../support.ts"

const writes = (...codes: ReadonlyArray<string>) =>
  Effect.provide(ScriptedModel.layer([...codes.map((code) => calls(["c", "run_code", { code }])), "Done."]))

const read = (code: string, options: Partial<Agent.Options<ReturnType<typeof office>>> = {}) =>
  Agent.run({ prompt: "Go", tools: office(), code: CodeMode.tool, ...options }).pipe(
    writes(code),
    Effect.map((end) => JSON.parse(JSON.stringify(resultsOf(end)["c"]!.result).replaceAll(/[\w.~/-]+#0/g, "KEY"))),
    Effect.runPromise
  )

describe("the model reads each call that failed or changed something once", () => {
  it("if the program returns", async () => {
    expect(await read(programs.succeeds)).toMatchInlineSnapshot(`
      {
        "calls": [
          {
            "changes": "remain",
            "line": 3,
            "outcome": "Succeeded",
            "params": "{"to":"ada"}",
            "tool": "mail",
          },
          {
            "changes": "inDoubt",
            "idempotencyKeys": [
              "KEY",
            ],
            "line": 4,
            "message": "no answer. It may have happened. Check what happened, and tell the person",
            "outcome": "Failed",
            "params": "{"to":"ada"}",
            "tool": "pay",
          },
        ],
        "logs": [
          "found ada",
        ],
        "value": 1,
      }
    `)
  })

  it("if it throws", async () => {
    expect(await read(programs.fails)).toMatchInlineSnapshot(`
      {
        "calls": [
          "line 3, mail({"to":"ada"}): succeeded; its change remains; it returned "sent"",
          "line 4, mail(): refused ("/to: Missing key")",
          "line 5, pay({"to":"ada"}): failed ("no answer. It may have happened. Check what happened, and tell the person")",
        ],
        "error": {
          "logs": [
            "found ada",
          ],
        },
        "idempotencyKeys": [
          "KEY",
        ],
        "message": "Failed: CodeError: line 5: Failed: pay: no answer. It may have happened. Check what happened, and tell the person. It had already changed something, and that remains. Another of its changes is in doubt. Check what happened, and tell the person.",
        "outcome": "Failed",
      }
    `)
  })

  it("if it is stopped", async () => {
    const result = await Effect.gen(function* () {
      const session = yield* Session.make()
      const tools = office(() => Effect.runFork(session.cancel("enough")))
      return yield* Effect.promise(() => read(programs.hangs, { session, tools }))
    }).pipe(Effect.scoped, Effect.runPromise)
    expect(result).toMatchInlineSnapshot(`
      {
        "calls": [
          "only read: find (line1)",
          "mail (line3): succeeded; its change remains",
          "hang (line4): stopped",
        ],
        "message": "No result: enough. It had already changed something, and that remains.",
        "outcome": "Unknown",
      }
    `)
  })

  it("if the application's plan undoes it after it has thrown", async () => {
    const tools = office().filter(({ name }) => name === "hold")
    const result = await read("await tools.hold(); throw 1", { tools, plan: ([call]) => Plan.atomic(call!.plan) })
    assert.deepStrictEqual(result.calls, ["hold (line1): succeeded; its change was undone"])
  })

  it("within the limits on results", async () => {
    const code = `await Promise.all([...Array(200).keys()].map((i) => tools.mail({ to: "p" + i }))); throw 1`
    const result = await read(code, { session: { limits: { tools: { mail: 4 } } }, resultLimits: { call: 2_000 } })
    assert.isAtMost(result.length, 2_000)
    assert.include(result, "toolscope_read_more")
  })
})

it("offers only run_code, and follows a list of tools that changes", async () => {
  const [find, mail] = office()
  let turns = 0
  const tools = Effect.sync(() => (++turns <= 2 ? [find!] : [find!, mail!]))
  const mailing = `return tools.mail({ to: "ada" })`
  const model = ScriptedModel.layer([
    calls(["a", "run_code", { code: mailing }], ["b", "find"], ["c", "fanout"]),
    calls(["d", "run_code", { code: mailing }]),
    "Done."
  ])
  const events = Agent.stream({ prompt: "Go", tools, code: CodeMode.tool })
  const last = (await Effect.runPromise(Effect.provide(Stream.runCollect(events), model))).at(-1)!
  assert(last._tag === "Ended")
  const { a, b, c } = resultsOf(last.end)
  assert.include(a!.result.message, 'there is no tool named "mail"')
  assert.deepStrictEqual([b!.result.outcome, c!.result.outcome], ["Refused", "Refused"])
  assert.strictEqual(resultsOf(last.end, 2)["d"]!.result.value, "sent")
})

it("suspends a chat for an approval inside a program, and continues it", async () => {
  let paid = 0
  const Pay = Tool.make("pay", {
    contract: Contract.irreversible,
    approval: "always",
    handler: () => Effect.sync(() => ++paid)
  })
  const log = Log.memory()
  const chat = Session.run(Agent.run({ chat: true, tools: [Pay], code: CodeMode.tool }), { id: "s", log })
  await Effect.gen(function* () {
    yield* Agent.send(log, "s", "Pay")
    const error = yield* Effect.flip(chat)
    assert(error._tag === "Suspended")
    yield* Session.answer(log, "s", error.questions[0]!.id, true)
    assert.deepStrictEqual([resultsOf(yield* chat)["c"]!.result.value, paid], [1, 1])
  }).pipe(writes("return tools.pay()"), Effect.provide(Questions.suspend), Effect.runPromise)
})

it.each([
  [true, "pass CodeMode.tool"],
  [CodeMode.tool([]), "without calling it"],
  [(tools: never) => CodeMode.tool(tools, { sandbox: { calls: -1 } }), "sandbox.calls must be between"]
])("refuses a wrong option before the model is asked (%#)", async (code, why) => {
  const error = await Effect.runPromise(
    Effect.flip(Agent.run({ prompt: "Go", tools: office(), code: code as never }).pipe(writes()))
  )
  assert.include(error.message, why)
})
