/**
 * A later Effect that has renamed something private either works, or is refused with the version to install.
 */
import { assert, it } from "@effect/vitest"
import { withRenamed } from "../../renamed.ts"

const imports = `
  const { Contract, Fanout, Plan, Report, Tool } = await import("@toolscope/core")
  const [Effect, Redacted, Schema] = await Promise.all(["Effect", "Redacted", "Schema"].map((name) => import("effect/" + name)))
  const reportOf = (plan) => Effect.scoped(Effect.flatMap(Fanout.start(plan), ({ report }) => report))`

const stopsUninterruptible = `${imports}
  const slow = Effect.sleep(200).pipe(Effect.as("kept"), Effect.uninterruptible, Effect.ensuring(Effect.void))
  const plan = Plan.firstSuccess([slow, Effect.sleep(1)].map((work) => Plan.effect(work, Contract.readOnly)))
  console.log(Report.toJson(await Effect.runPromise(reportOf(plan))).calls[0].outcome)`

const returnsSecret = `${imports}
  const handler = () => Effect.succeed(Redacted.make("1234"))
  const Pin = Tool.make("pin", { contract: Contract.readOnly, success: Schema.Redacted(Schema.String), handler })
  console.log(Report.toJson(await Effect.runPromise(reportOf(Plan.call(Pin)))).calls[0].value)`

const opensLog = `await (await import("@toolscope/promise")).openLog(":memory:")`

const refusal = /this version of Effect have no .* tested with effect@~4/

it.each([
  ['"SetInterruptible"', /^Succeeded/, stopsUninterruptible],
  ['"OnExit"', /^Succeeded/, stopsUninterruptible],
  ["/args`", refusal, stopsUninterruptible],
  ["effect/schema/Redacted", /^<redacted>/, returnsSecret],
  ["effect/sql/CurrentTransactionService", refusal, opensLog],
  ["effect/sql/SqlClient/TransactionConnection", refusal, opensLog]
])("without %s", async (name, expected, program) => assert.match(await withRenamed("effect/", name, program), expected))

it.each([
  "Agent.run({ prompt, tools: [] })",
  "LanguageModel.generateText({ prompt, toolkit: Toolkit.empty }).pipe(AiTools.runCalls())"
])("without the key through which we mend dialects, %s names the tested version", async (ask) => {
  const program = `
      const { Agent, AiTools } = await import("@toolscope/agent")
      const { OpenAiClient, OpenAiLanguageModel } = await import("@effect/ai-openai-compat")
      const [Effect, LanguageModel, Toolkit, Http] = await Promise.all(["Effect", "ai/LanguageModel", "ai/Toolkit", "http/FetchHttpClient"].map((name) => import("effect/" + name)))
      const [prompt, message] = ["Go", { content: "Done." }]
      const answer = JSON.stringify({ id: "r", created: 1, model: "m", service_tier: "auto", choices: [{ index: 0, message, delta: message, finish_reason: "stop" }] })
      const fetch = async (_, { body }) => new Response((await new Response(body).json()).stream ? "data: " + answer + "\\n\\ndata: [DONE]\\n\\n" : answer)
      const layers = [OpenAiLanguageModel.layer({ model: "m" }), OpenAiClient.layer({ apiUrl: "http://model.invalid" }), Http.layer]
      await ${ask}.pipe(...layers.map((one) => Effect.provide(one)), Effect.provideService(Http.Fetch, fetch), Effect.runPromise)`
  const printed = await withRenamed("@effect/ai-openai-compat", "compat/OpenAiConfig", program)
  assert.include(printed, "tested with @effect/ai-openai-compat@~4")
})

it("without responseFormat, strictOutput warns and still answers", async () => {
  const program = `${imports}
    const { Agent, ScriptedModel } = await import("@toolscope/agent")
    const run = Agent.make("reader", { output: Schema.Int, strictOutput: true }).run("Go")
    console.log(await Effect.runPromise(Effect.provide(run, ScriptedModel.layer(["42"]))))`
  const printed = await withRenamed("effect/", "responseFormat", program)
  assert.match(printed, /42.*without strictOutput.*tested with effect@~4/s)
})
