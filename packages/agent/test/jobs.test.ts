import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import { Cause, Context, Effect, Fiber, Latch, Logger, Schedule, Stream } from "effect"
import type { LanguageModel } from "effect/ai"
import { TestClock } from "effect/testing"
import { calling, down, inTime, makeOffice } from "./office.ts"

type Run = Effect.Effect<string, unknown, LanguageModel.LanguageModel | Log.Current>
const twice = (run: Run): Run => Effect.retry(run, { times: 2 })
const orCause = <A, R>(run: Effect.Effect<A, unknown, R>) =>
  Effect.catchCause(run, (cause) => Effect.succeed(Cause.pretty(cause)))
const late = { text: "late", after: "1 minute" } as const

const listen = () => {
  const warnings: Array<string> = []
  const logger = Logger.layer([
    Logger.make(({ message }) => String(message).includes("Session.resumable") && warnings.push(String(message)))
  ])
  return { logger, warnings }
}

describe("a job with a name", () => {
  const retries: Record<string, readonly [ScriptedModel.Turn, (job: Run) => Run]> = {
    "Effect.retry": [down, twice],
    "a retry that maps the error": [down, (job) => Effect.retry(Effect.mapError(job, String), Schedule.spaced(500))],
    "a retry by hand in another fiber": [down, (job) => Effect.catch(Effect.timeout(job, "1 hour"), () => job)],
    "a retry around a timeout": [late, (job) => twice(Effect.timeout(job, "3 seconds"))]
  }
  const programs: Record<string, (tools: Tool.List) => Run> = {
    "a new agent": (tools) => Agent.make("clerk", { tools }).run("Pay"),
    "a call of an agent": (tools) => Fanout.call(Agent.make("clerk", { tools }), "Pay"),
    "a stream": (tools) =>
      Stream.mkString(
        Stream.map(Agent.make("clerk", { tools }).stream("Pay"), (one) => (one._tag === "Output" ? one.output : ""))
      ),
    "Agent.run": (tools) =>
      Effect.flatMap(Agent.run({ prompt: "Pay", tools }), (end) =>
        end._tag === "Answered" ? Effect.succeed(end.text) : Effect.fail(end)
      ),
    "a chain": (tools) =>
      Agent.make("clerk", { tools, languageModel: calling("pay", "Done").layer })
        .run("Pay")
        .pipe(Effect.flatMap(Agent.make("writer").run))
  }
  for (const [how, [failure, retried]] of Object.entries(retries))
    for (const [what, program] of Object.entries(programs))
      it.effect(`pays once for each of two equal jobs: ${what} under ${how}`, () =>
        Effect.gen(function* () {
          const [{ did, Pay }, { logger, warnings }] = [makeOffice(), listen()]
          const job = (id: string) =>
            Session.resumable(
              Effect.suspend(() => program([Pay])),
              id
            )
          const batch = retried(Effect.andThen(job("a"), job("b")))
          const layers = [calling("pay", failure, "Paid").layer, Log.layerMemory, logger] as const
          assert.strictEqual(yield* inTime(Effect.provide(batch, [...layers])), "Paid")
          assert.deepStrictEqual([did.length, warnings], [2, []])
        })
      )

  for (const [first, second] of [
    [{ owner: "ada" }, { owner: "bob" }],
    [{ owner: "ada" }, {}],
    [{}, { owner: "bob" }]
  ])
    it.effect(`of ${first!.owner} refuses ${second!.owner}, here and elsewhere, and keeps running`, () =>
      Effect.gen(function* () {
        const [started, done, log] = [yield* Latch.make(), yield* Latch.make(), yield* Log.Current]
        const handler = () => started.open.pipe(Effect.andThen(done.await), Effect.as("receipt"))
        const pay = Fanout.call(Tool.make("pay", { contract: Contract.irreversible, handler }))
        const own = yield* Effect.forkChild(Session.resumable(pay, "a", first))
        yield* started.await
        for (const ofProcess of [log, { ...log }]) {
          const error = yield* Effect.flip(
            Effect.provideService(Session.resumable(pay, "a", second), Log.Current, ofProcess)
          )
          assert.match(error.message, /owner, so give Session.resumable another id/)
        }
        yield* done.open
        assert.strictEqual(yield* Fiber.join(own), "receipt")
      }).pipe(Effect.provide(Log.layerMemory))
    )

  it.effect("refuses a stranger who read the log before the job began", () =>
    Effect.gen(function* () {
      const [log, pay] = [Log.memory(), Fanout.call(makeOffice().Pay)]
      yield* Effect.provideService(Session.resumable(pay, "a", { owner: "ada" }), Log.Current, log)
      const early = { ...log, read: () => Effect.succeed([]) }
      const error = yield* Effect.flip(Effect.provideService(Session.resumable(pay, "a"), Log.Current, early))
      assert.strictEqual(error._tag, "Diverged")
    })
  )

  it.effect("can be stopped for good, which undoes its scope", () =>
    Effect.gen(function* () {
      const { did, hold } = makeOffice()
      const program = Fanout.atomic(Effect.andThen(Fanout.call(hold("room")), Effect.sleep("1 day")))
      yield* inTime(program.pipe(Session.resumable("a", { owner: "ada" }), Effect.timeoutOption(500)))
      assert.deepStrictEqual(did, ["room"])
      yield* inTime(Effect.exit(Session.run(program, { id: "a", stop: true })))
      assert.deepStrictEqual(did, ["room", "undo room"])
    }).pipe(Effect.provide(Log.layerMemory))
  )

  it.effect("refuses a wrong id, a wrong owner and a missing log", () =>
    Effect.gen(function* () {
      const wrong = {
        "id must be": [""],
        "owner must be": ["a", { owner: null }],
        "no option user": ["a", { user: "ada" }],
        "options must be": ["a", "ada"],
        "Log.Current is missing": ["a"]
      }
      for (const [why, given] of Object.entries(wrong))
        assert.include(
          yield* orCause(Session.resumable(...(given as [string]))(Effect.succeed("ran")) as Effect.Effect<string>),
          why
        )
    })
  )
})

describe("a job without a name", () => {
  class Client {
    readonly #user: string
    constructor(user: string) {
      this.#user = user
    }
    pay(): string {
      return `receipt of ${this.#user}`
    }
  }
  class Bank extends Context.Service<Bank, Client>()("Bank") {}
  const Pay = Tool.make("pay", { contract: Contract.irreversible, handler: () => Bank.useSync((bank) => bank.pay()) })

  for (const how of ["in one fiber", "under retries", "with one Effect", "as streams"])
    it.effect(`is refused if it may continue another user's run (${how})`, () =>
      Effect.gen(function* () {
        const model = calling("pay", down)
        const Clerk = Agent.make("clerk", { tools: [Pay], languageModel: model.layer })
        const shared = Clerk.run("Pay")
        const request = (user: string) => {
          const own = how === "as streams" ? Effect.as(Stream.runDrain(Clerk.stream("Pay")), "") : Clerk.run("Pay")
          const run = { "in one fiber": own, "with one Effect": shared }[how] ?? Effect.retry(own, { times: 1 })
          const answered = orCause(Effect.provideService(run, Bank, new Client(user)))
          return how === "in one fiber" ? answered : Effect.flatMap(Effect.forkChild(answered), Fiber.join)
        }
        yield* request("ada")
        const asked = model.prompts().length
        assert.include(yield* request("bob"), "Session.resumable")
        assert.lengthOf(model.prompts(), asked)
      })
    )

  it.effect("does not continue the run of another clock", () =>
    Effect.gen(function* () {
      const { did, Pay } = makeOffice()
      const run = Agent.make("clerk", { tools: [Pay], languageModel: calling("pay", down).layer }).run("Pay")
      for (let i = 0; i < 2; i++) yield* Effect.ignore(Effect.provide(run, TestClock.layer()))
      assert.lengthOf(did, 2)
    })
  )

  const warned: Record<string, readonly [RegExp, (run: Run) => Run]> = {
    "is silent if the error names the run": [/^$/, twice],
    "warns once of a guess": [
      /^[^\n]*deprecated[^\n]*$/,
      (run) => Session.run(twice(Effect.mapError(run, String)), { id: "a" })
    ],
    "warns once of a fresh start": [
      /^[^\n]*afresh[^\n]*$/,
      (run) => Effect.retry(Effect.andThen(run, Effect.fail(new Error("no mail"))), { times: 4 })
    ]
  }
  for (const [what, [expected, retried]] of Object.entries(warned))
    it.effect(what, () =>
      Effect.gen(function* () {
        const { logger, warnings } = listen()
        const run = retried(Agent.make("clerk", { tools: [makeOffice().Pay] }).run("Pay"))
        yield* Effect.ignore(Effect.provide(run, [calling("pay", down, down, "Paid").layer, logger, Log.layerMemory]))
        assert.match(warnings.join("\n"), expected)
      })
    )
})
