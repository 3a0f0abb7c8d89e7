/** Whoever runs a job learns why it is stuck, and the job continues once they have mended that. */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Session, Tool } from "@toolscope/core"
import { Cause, Effect, Layer, Logger, Schema } from "effect"
import { Program, Runner } from "../../src/index.ts"
import { awaitStatus, makeAlerts, onRunner, until } from "./checkout.ts"

const Letter = Program.make("Letter", { input: Schema.Void, success: Schema.String })

/** Serves this code, and collects what its runner logs and alerts. */
const serve = (code: Effect.Effect<unknown, unknown>) => {
  const lines: Array<string> = []
  const logger = Logger.make(({ cause, message }) => void lines.push(`${String(message)}\n${Cause.pretty(cause)}`))
  const { alerts, onPerson } = makeAlerts()
  const layer = Letter.layer(() => Effect.orDie(Effect.map(code, String)), { inbox: { onPerson, waitFor: "1 second" } })
  const findLines = (text: string) => lines.filter((line) => line.includes(text))
  return { alerts, findLines, run: onRunner(Layer.provide(layer, Logger.layer([logger]))) }
}

const messageOfRun = (id: string) =>
  Effect.matchCause(Letter.run(id, undefined), {
    onSuccess: (value) => `it has returned ${value}`,
    onFailure: (cause) => (Cause.squash(cause) as Error).message
  })

const whyOf = (id: string) =>
  Effect.map(Letter.status(id), (status) => (status !== undefined && "why" in status ? status.why : ""))

const asStep = (code: Effect.Effect<string>) => Session.step("greet", code, { success: Schema.String })
const read = (code: Effect.Effect<string, unknown>) =>
  Tool.make("greet", { contract: Contract.readOnly, failure: Schema.Unknown, handler: () => code })
const inRead = (code: Effect.Effect<string, unknown>): Effect.Effect<unknown, unknown> => Fanout.call(read(code))
const inComposite: typeof inRead = (code) => {
  const Greet = read(code)
  return Fanout.call(
    Tool.composite("outer", { tools: [Greet], failure: Schema.Unknown, handler: () => Fanout.call(Greet) })
  )
}

describe.concurrent("a bug", () => {
  const places: Record<string, (code: Effect.Effect<string>) => Effect.Effect<unknown, unknown>> = {
    "the job's code": (code) => code,
    "a step": asStep,
    "a read": inRead,
    "a read of a composite tool": inComposite
  }

  it.live.each(Object.keys(places))("in %s is logged once with its line, and the mended code runs", (place) => {
    let customer: { readonly timeout: string } | undefined
    let payments = 0
    const greetCustomer = () => `Dear ${customer!.timeout}`
    const Pay = Tool.make("pay", { contract: Contract.request(), handler: () => Effect.sync(() => ++payments) })
    const { alerts, findLines, run } = serve(
      Effect.andThen(Fanout.call(Pay), places[place]!(Effect.sync(greetCustomer)))
    )
    return Effect.gen(function* () {
      const message = yield* messageOfRun("letter")
      assert.include(message, "reading 'timeout'")
      assert.notInclude(message, "new session")
      yield* until(() => alerts.length > 0)
      const why = yield* whyOf("letter")
      assert.strictEqual(alerts[0]!.error, why)
      assert.include(why, "reading 'timeout'")
      assert.notInclude(why + findLines("has died")[0]!.split("\n")[0]!, "EssentialFailed")

      assert.strictEqual(yield* messageOfRun("letter"), message)
      assert.lengthOf(findLines("job letter has died"), 1)
      assert.isEmpty(findLines("If its failed call"))
      assert.match(findLines("job letter has died")[0]!, /at greetCustomer \(.*mending\.test\.ts.*:\d+/)

      customer = { timeout: "Ada" }
      yield* Letter.start("letter", undefined)
      assert.propertyVal(yield* awaitStatus(Letter, "letter", "Succeeded"), "value", "Dear Ada")
      assert.deepStrictEqual([payments, alerts.length], [1, 1])
    }).pipe(run)
  })

  it.live("in the first step of a job is mended too", () => {
    let isMended = false
    const { run } = serve(asStep(Effect.suspend(() => (isMended ? Effect.succeed("hello") : Effect.die("a bug")))))
    return Effect.gen(function* () {
      assert.include(yield* messageOfRun("letter"), "a bug")
      isMended = true
      assert.strictEqual(yield* Letter.run("letter", undefined), "hello")
    }).pipe(run)
  })

  it.live("shows no secret that it quotes", () => {
    const { findLines, run } = serve(asStep(Effect.sync(() => new Headers({ key: "sk-secret\nline" }).get("key")!)))
    return Effect.gen(function* () {
      const texts = [yield* messageOfRun("letter"), yield* whyOf("letter"), ...findLines("has died")]
      assert.lengthOf(texts, 3)
      for (const text of texts) assert.notInclude(text, "sk-secret")
    }).pipe(run)
  })
})

it.live("no run repeats a failed write, and each names the command that does", () => {
  const keys: Array<string> = []
  let key = "wrong"
  const execute = async () => (keys.push(key), key === "wrong" ? Promise.reject({ status: 401 }) : "sent")
  const { findLines, run } = serve(Fanout.call(Tool.fromPromise("mail", { contract: Contract.request(), execute })))
  return Effect.gen(function* () {
    const advice = 'No run repeats its failed write "mail": fix the cause, and then use Session.retry'
    assert.include(yield* messageOfRun("letter"), advice)
    key = "right"
    assert.include(yield* messageOfRun("letter"), advice)
    assert.include(yield* whyOf("letter"), advice)
    for (const text of [yield* whyOf("letter"), ...findLines(advice)])
      assert.match(text, /^(toolscope: job letter has died: )?the call of "mail" has failed: .*401/)
    // a model may read this one
    assert.match(yield* messageOfRun("letter"), /^EssentialFailed \(\/: rejected: /)
    assert.lengthOf(findLines(advice), 1)
    yield* Session.retry((yield* Runner.Runner).log, "letter")
    assert.strictEqual(yield* Letter.runToEnd("letter", undefined), "sent")
    assert.deepStrictEqual(keys, ["wrong", "right"])
  }).pipe(run)
})

it.live.each([
  ["read", Contract.readOnly],
  ["write", Contract.request()]
] as const)("after a step in a finalizer, the log names the command that repeats a failed %s", ([_, contract]) => {
  const ledger: Array<string> = []
  let key = "wrong"
  const execute = async () => (ledger.push(key), key === "wrong" ? Promise.reject({ status: 401 }) : "done")
  const cleanUp = asStep(Effect.sync(() => String(ledger.push("clean up"))))
  const call = Fanout.call(Tool.fromPromise("shop", { contract, execute }))
  const { findLines, run } = serve(Effect.ensuring(call, cleanUp))
  return Effect.gen(function* () {
    const message = yield* messageOfRun("letter")
    assert.include(findLines("has died")[0]!, 'If its failed call "shop" is the cause, use Session.retry')
    key = "right"
    assert.strictEqual(yield* messageOfRun("letter"), message)
    yield* Session.retry((yield* Runner.Runner).log, "letter")
    assert.strictEqual(yield* Letter.runToEnd("letter", undefined), "done")
    assert.deepStrictEqual(ledger, ["wrong", "clean up", "right", "clean up"])
  }).pipe(run)
})

describe.concurrent("an outage", () => {
  it.live("is logged once for all its jobs, and everybody reads its deepest cause", () => {
    let requests = 0
    const execute = async (): Promise<string> => {
      const message = `getaddrinfo ENOTFOUND raets.invalid, for https://raets.invalid/?api_key=sk-secret`
      const cause = Object.assign(new Error(message), { code: "ENOTFOUND" })
      throw new Error(`request ${++requests} has failed`, { cause: new TypeError("fetch failed", { cause }) })
    }
    const { alerts, findLines, run } = serve(
      Fanout.call(Tool.fromPromise("rates", { contract: Contract.readOnly, execute }))
    )
    return Effect.gen(function* () {
      const messages = yield* Effect.forEach(["a", "b", "c"], messageOfRun, { concurrency: 3 })
      yield* until(() => alerts.length > 0)
      assert.lengthOf(findLines("a job waits"), 1)
      for (const text of [...messages, yield* whyOf("a"), alerts[0]!.error, ...findLines("a job waits")]) {
        assert.include(text, "(cause: Error: getaddrinfo ENOTFOUND raets.invalid")
        assert.notInclude(text, "sk-secret")
      }
    }).pipe(run)
  })

  it.live("of a whole quorum names each status, also of an error that is a plain object", () => {
    const Carrier = read(Effect.fail({ status: 503 }))
    const calls = [Plan.call(Carrier), Plan.call(Carrier)]
    const { run } = serve(Fanout.run(Plan.quorum(2, calls, { atLeast: 1 })))
    return Effect.gen(function* () {
      yield* messageOfRun("letter")
      assert.strictEqual(yield* whyOf("letter"), "QuorumFailed (/0: Error (status 503); /1: Error (status 503))")
    }).pipe(run)
  })

  it.live("that a quick try outlasts is not logged", () => {
    let requests = 0
    const lookUp = Effect.suspend(() => (++requests === 1 ? Effect.fail({ status: 503 }) : Effect.succeed("hello")))
    const { findLines, run } = serve(Fanout.call(read(lookUp)))
    return Effect.gen(function* () {
      assert.strictEqual(yield* Letter.run("letter", undefined), "hello")
      assert.isEmpty(findLines("a job waits"))
    }).pipe(run)
  })
})

describe.concurrent("the words of an error", () => {
  class NotFound extends Schema.TaggedError<NotFound>()("NotFound", {
    message: Schema.String,
    cause: Schema.optional(Schema.Unknown)
  }) {}

  const cases: ReadonlyArray<readonly [message: string, cause: unknown, result: string]> = [
    ["no answer in the FAQ fits", undefined, "NotFound"],
    ["the offer timed out on Monday", undefined, "NotFound"],
    ["the search said HTTP 503", undefined, "found"],
    ["the search has failed", new Error("request timed out"), "found"]
  ]

  for (const [place, call] of Object.entries({ "a read": inRead, "a composite tool": inComposite }))
    it.live.each(cases)(`of ${place}: "%s" with the cause %s ends as %s`, ([message, cause, result]) => {
      let requests = 0
      const search = Effect.suspend(() =>
        ++requests === 1 ? new NotFound({ message, cause }) : Effect.succeed("found")
      )
      const { run } = serve(Effect.catch(call(search), (error) => Effect.succeed(Object(error)._tag)))
      return run(Effect.map(Letter.runToEnd("letter", undefined), (value) => assert.strictEqual(value, result)))
    })

  it.live("of a bug in a write that may be repeated hold no job", () => {
    const handler = () => Effect.sync(() => (undefined as unknown as { timeout: string }).timeout)
    const { run } = serve(Fanout.call(Tool.make("save", { contract: Contract.idempotent, handler })))
    return Effect.gen(function* () {
      yield* Letter.start("letter", undefined)
      yield* awaitStatus(Letter, "letter", "AwaitsOperator")
      assert.include(yield* whyOf("letter"), "reading 'timeout'")
    }).pipe(run)
  })
})
