/** A runner tries a passing failure again by itself, and leaves a permanent one to a person. */
import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Inbox, Session, Tool } from "@toolscope/core"
import * as AiError from "effect/ai/AiError"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Queue from "effect/Queue"
import * as Schema from "effect/Schema"
import { Program, Runner } from "@toolscope/cluster"
import { endpoint, providers, says } from "../providers/endpoints.ts"

type Read = Effect.Effect<string>

const rateLimit = new AiError.RateLimitError({})

/** The model fails with `reason` for its first request, and with a rate limit for all its quick tries too. Returns what the first caller is told to wait for. */
const startSummary = Effect.fnUntraced(function* (
  reason: AiError.AiErrorReason,
  around: (read: Read) => Read = (read) => read
) {
  const [alerts, summaries] = [yield* Queue.unbounded<Inbox.Entry>(), yield* Queue.unbounded<string>()]
  const failure = { fail: AiError.make({ module: "test", method: "ask", reason }) }
  const model = ScriptedModel.make([...Array.from({ length: reason === rateLimit ? 5 : 1 }, () => failure), "A leaf."])
  const Reader = Agent.make("reader", { languageModel: model.layer, model: { retries: 0 } })
  const Summary = Program.make("Summary", { input: Schema.String })
  const summarise = (text: string) =>
    Effect.flatMap(around(Effect.orDie(Reader.run(text))), (summary) => Effect.asVoid(Queue.offer(summaries, summary)))
  const live = Summary.layer(summarise, { inbox: { onPerson: (entry) => Queue.offer(alerts, entry) } })
  const services = yield* Layer.build(Layer.provideMerge(live, Runner.sqlite(":memory:")))
  const error = yield* Effect.provide(Effect.flip(Summary.run("tea", "Tea is…")), services)
  const { log } = yield* Effect.provide(Effect.service(Runner.Runner), services)
  return { alerts, log, model, summaries, waitsFor: error.reason._tag === "Suspended" && error.reason.waitsFor }
})

it.live("asks a model again by itself after a rate limit, and alerts nobody", () =>
  Effect.gen(function* () {
    const { alerts, summaries, waitsFor } = yield* startSummary(rateLimit)
    assert.deepStrictEqual(
      [waitsFor, yield* Queue.take(summaries), yield* Queue.size(alerts)],
      ["service", "A leaf.", 0]
    )
  })
)

it.live("alerts a person at once to a wrong key, and continues after their retry", () =>
  Effect.gen(function* () {
    const wrongKey = new AiError.AuthenticationError({ kind: "InvalidKey" })
    const { alerts, log, model, summaries, waitsFor } = yield* startSummary(wrongKey)
    assert.include((yield* Queue.take(alerts)).error, "InvalidKey")
    assert.deepStrictEqual([waitsFor, model.prompts().length], ["operator", 1])
    yield* Session.retry(log, "tea")
    assert.strictEqual(yield* Queue.take(summaries), "A leaf.")
  })
)

it.live.each([
  ["a rate limit", rateLimit, "service"],
  ["a wrong key", new AiError.AuthenticationError({ kind: "InvalidKey" }), "operator"]
] as const)("keeps the booking of an atomic scope whose model meets %s", ([, reason, expected]) =>
  Effect.gen(function* () {
    const ledger: Array<string> = []
    const Book = Tool.make("book", {
      contract: Contract.request(),
      handler: () => Effect.sync(() => void ledger.push("book")),
      compensate: () => Effect.sync(() => ledger.push("cancel"))
    })
    const afterBooking = (read: Read): Read => Effect.orDie(Fanout.atomic(Effect.andThen(Fanout.call(Book), read)))
    const { alerts, log, summaries, waitsFor } = yield* startSummary(reason, afterBooking)
    if (waitsFor === "operator") yield* Inbox.retry(log, (yield* Queue.take(alerts)).id)
    assert.deepStrictEqual([waitsFor, yield* Queue.take(summaries), ledger], [expected, "A leaf.", ["book"]])
  })
)

/** Runs this code as a Program, and returns its result. */
const runAsProgram = (code: Effect.Effect<string, unknown>) => {
  const Job = Program.make("Job", { input: Schema.Void, success: Schema.String })
  const live = Job.layer(() => Effect.orDie(code))
  return Effect.provide(Job.run("job", undefined), Layer.provideMerge(live, Runner.sqlite(":memory:")))
}

it.live.each([
  { path: "directly", error: { status: 429 }, failures: 1, requests: 2, answer: "allowed" },
  { path: "in a composite tool", error: { status: 503 }, failures: 2, requests: 3, answer: "allowed" },
  { path: "directly", error: { status: 503 }, failures: 99, requests: 5, answer: "unknown" },
  { path: "directly", error: { status: 404 }, failures: 1, requests: 1, answer: "unknown" }
])(
  "an agent's read $path with $failures times $error is sent $requests times",
  ({ error, failures, path, ...expected }) =>
    Effect.gen(function* () {
      let requests = 0
      const failure = Schema.Struct({ status: Schema.Int })
      const handler = () => (++requests <= failures ? Effect.fail(error) : Effect.succeed("harmless"))
      const Register = Tool.make("register", { contract: Contract.readOnly, failure, handler })
      const LookUp = Tool.composite("look_up", { tools: [Register], failure, handler: () => Fanout.call(Register) })
      const tool = path === "directly" ? Register : LookUp
      const languageModel = ScriptedModel.layer((prompt, turn) => {
        if (turn === 1) return [{ call: tool.name }]
        return JSON.stringify(prompt).includes("harmless") ? "allowed" : "unknown"
      })
      const answer = yield* runAsProgram(Agent.make("checker", { tools: [tool], languageModel }).run("tea"))
      assert.deepStrictEqual({ requests, answer }, expected)
    })
)

it.live.each(providers.filter((provider) => provider !== "openRouter"))(
  "over %s, an unknown finish reason gets one more request, and then reaches the job's code",
  (provider) =>
    Effect.gen(function* () {
      let requests = 0
      const reply = { ...(says("The contract") as { readonly message: object }), finish: { finish_reason: "too_long" } }
      const { layers } = endpoint(() => (requests++, reply))
      const read = Effect.provide(Agent.make("reader", {}).run("Summarize"), layers[provider])
      const message = yield* runAsProgram(
        Effect.catch(read, (error) => Effect.succeed(`${JSON.stringify(error)} ${error.message}`))
      )
      assert.match(message, /ModelFailed.*too_long/s)
      assert.strictEqual(requests, 2)
    })
)

const output = Schema.Struct({ carrier: Schema.String })

it.live("a model that has used up its outputRetries is no outage, so the job's code can do without it", () =>
  Effect.gen(function* () {
    const model = ScriptedModel.make(["rail", "by rail"])
    const choose = Agent.make("buyer", { output, outputRetries: 1, languageModel: model.layer }).run("Choose")
    const carrier = yield* runAsProgram(
      Effect.match(choose, { onSuccess: ({ carrier }) => carrier, onFailure: () => "road" })
    )
    assert.deepStrictEqual([carrier, model.prompts().length], ["road", 2])
  })
)

it.live.each(["outputRetries", "maxTurns"])(
  "a job whose model has used up its %s alerts at once, and continues with more",
  (option) =>
    Effect.gen(function* () {
      const alerts = yield* Queue.unbounded<Inbox.Entry>()
      const model = ScriptedModel.make(["rail", "by rail", '{"carrier":"rail"}'])
      let limit = option === "maxTurns" ? 2 : 1
      const Choose = Program.make("Choose", { input: Schema.String, success: output })
      const live = Choose.layer(
        (text) => Effect.orDie(Agent.make("buyer", { output, [option]: limit, languageModel: model.layer }).run(text)),
        { inbox: { onPerson: (entry) => Queue.offer(alerts, entry) } }
      )
      yield* Effect.gen(function* () {
        yield* Effect.exit(Choose.run("job", "Choose"))
        assert.strictEqual((yield* Choose.status("job"))?._tag, "AwaitsOperator")
        yield* Queue.take(alerts)
        limit++
        assert.deepStrictEqual([yield* Choose.run("job", "Choose"), model.prompts().length], [{ carrier: "rail" }, 3])
      }).pipe(Effect.provide(Layer.provideMerge(live, Runner.sqlite(":memory:"))))
    })
)
