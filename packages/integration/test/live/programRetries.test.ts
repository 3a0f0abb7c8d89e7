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
