/**
 * An approval covers exactly what runs: effective values, edits and expiry.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Journal, Log, Plan, Questions, Question, Report, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { readFileSync } from "node:fs"
import * as z from "zod"
import { no, outcomes, untilQuiet } from "../support.ts"
import { inSession, reply, resume, resumeAndPause, suspend } from "./stored.ts"

/** Returns the parameters that it gets. */
const echo = (parameters: Tool.AnySchema, options: Partial<Tool.Options<any, any, any>> = {}) =>
  Tool.make("echo", {
    parameters,
    contract: Contract.irreversible,
    approval: "always",
    handler: (params: any) => Effect.succeed(params),
    ...options
  }) as Tool.Tool<"echo", any, any, never, never>

const Refund = z.object({ order: z.string(), euros: z.number().transform((euros) => euros * 100) })
const refund = Plan.call(echo(Refund), { order: "a", euros: 800 })

const start = <A, E>(plan: Plan.Plan<A, E>, options: Fanout.Options = {}) =>
  Effect.gen(function* () {
    const handle = yield* Fanout.start(plan, options)
    yield* untilQuiet
    const question = handle.questions()[0]!
    const refusalOf = (answer: unknown) => Effect.map(Effect.flip(handle.answer(question.id, answer)), String)
    const edit = (params: unknown) => handle.answer(question.id, { approved: true, params })
    return { ...handle, question, edit, refusalOf }
  })

describe("the question", () => {
  it.effect("shows the values after defaults and transforms, where they differ", () =>
    Effect.gen(function* () {
      const Remove = z.object({ folder: z.string().trim(), recursive: z.boolean().default(true) })
      const { question } = yield* start(Plan.call(echo(Remove), { folder: " drafts" }))
      assert.deepStrictEqual(question.params, { folder: " drafts" })
      assert.deepStrictEqual(question.effectiveParams, { folder: "drafts", recursive: true })
      const plain = yield* start(Plan.call(echo(Remove), { folder: "a", recursive: false }))
      assert.notProperty(plain.question, "effectiveParams")
    })
  )

  it.effect("masks the secrets among those values", () =>
    Effect.gen(function* () {
      const Login = Schema.Struct({ port: Schema.FiniteFromString, token: Schema.RedactedFromValue(Schema.String) })
      const ofEffect = yield* start(Plan.call(echo(Login), { port: 1, token: Redacted.make("hunter2") }))
      assert.deepStrictEqual(ofEffect.question.effectiveParams, { port: 1, token: "<redacted>" })
      const Keyed = z.object({
        all: z.array(z.object({ key: z.string().default("hunter2").meta({ writeOnly: true }) }))
      })
      const ofZod = yield* start(Plan.call(echo(Keyed), { all: [{}] }))
      assert.deepStrictEqual(ofZod.question.effectiveParams, { all: [{ key: "<redacted>" }] })
    })
  )

  it.effect("binds a random default across a restart", () =>
    Effect.gen(function* () {
      let drawn = 0
      const plan = Plan.call(echo(z.object({ mail: z.object({ id: z.number().default(() => ++drawn) }) })), {
        mail: {}
      })
      const paused = yield* suspend(plan)
      const { effectiveParams, id } = paused.questions[0]!
      assert.deepStrictEqual(yield* resume(plan, paused, { answers: { [id]: true } }), effectiveParams)
    })
  )

  it.effect("is asked again if a deployment changes what the tool would get", () =>
    Effect.gen(function* () {
      const paused = yield* suspend(refund)
      const answers = { [paused.questions[0]!.id]: true }
      const inMills = Refund.extend({ euros: z.number().transform((euros) => euros * 1_000) })
      const deployed = Plan.call(echo(inMills), { order: "a", euros: 800 })
      const again = yield* resumeAndPause(deployed, paused, { answers })
      assert.deepStrictEqual(again.questions[0]?.effectiveParams, { order: "a", euros: 800_000 })
      assert.deepStrictEqual(yield* resume(deployed, again, { answers }), { order: "a", euros: 800_000 })
    })
  )
})

describe("an edit", () => {
  it.effect("is transformed once, and appears in the report and the journal", () =>
    Effect.gen(function* () {
      const journal = Journal.memory()
      const run = yield* Effect.provideService(start(refund), Journal.Current, journal)
      const params = { order: "a", euros: 80 }
      yield* run.edit(params)
      assert.deepStrictEqual(yield* run.result, { order: "a", euros: 8_000 })
      const { calls, questions } = Report.toJson(yield* run.report)
      assert.deepStrictEqual([calls[0]?.editedParams, questions[0]?.params], [params, { order: "a", euros: 800 }])
      assert.deepInclude(
        journal.events.find(({ type }) => type === "question.answered"),
        { editedParams: params }
      )
      assert.include(JSON.stringify(journal.events.find(({ type }) => type === "fanout.opened")), '"euros":800')
    })
  )

  it.effect("is refused if the schema refuses it, and the question stays open", () =>
    Effect.gen(function* () {
      const run = yield* start(Plan.call(echo(Schema.Struct({ euros: Schema.Finite })), { euros: 800 }))
      assert.match(
        yield* run.refusalOf({ approved: true, params: { euros: "80" } }),
        /\/params\/euros: Expected number/
      )
      assert.match(yield* run.refusalOf({ approved: true, params: { euros: 8, eur: 8 } }), /\/params\/eur: Unknown key/)
      assert.match(yield* run.refusalOf({ approved: true, params: { euros: 2 ** 60 } }), /too large to be exact/)
      yield* run.edit({ euros: 800 })
      assert.notProperty((yield* run.report).calls[0], "editedParams")
      const inline = yield* start(Plan.effect(Effect.void, Contract.irreversible), { approval: "always" })
      assert.include(yield* inline.refusalOf({ approved: true, params: { a: 1 } }), "has no parameters")
    })
  )

  it.effect("in another field is refused, but a comment and an unchanged echo pass", () =>
    Effect.gen(function* () {
      const run = yield* start(
        Plan.call(echo(Refund.extend({ cc: z.string().optional() })), { order: "a", euros: 800 })
      )
      for (const field of ["args", "input", "arguments", "Params", "updatedInput", "edited_action", "euros", "cc"])
        assert.include(yield* run.refusalOf({ approved: true, [field]: { euros: 80 } }), `/${field}: `)
      yield* run.answer(run.question.id, { approved: true, comment: "fine", ticket: 7, order: "a", params: null })
      assert.deepStrictEqual(yield* run.result, { order: "a", euros: 80_000 })
    })
  )

  it.effect("keeps the secrets that it leaves masked, each with its own item", () =>
    Effect.gen(function* () {
      const Hosts = Schema.Array(Schema.Struct({ host: Schema.String, key: Schema.RedactedFromValue(Schema.String) }))
      const hosts = ["a", "b", "c"].map((host) => ({ host, key: Redacted.make(`secret-${host}`) }))
      const run = yield* start(Plan.call(echo(Hosts, { success: Hosts }), hosts))
      const masked = (host: string) => ({ host, key: "<redacted>" })
      assert.include(
        yield* run.refusalOf({ approved: true, params: [masked("z")] }),
        "/params/0/key: this masked secret"
      )
      yield* run.edit([masked("c"), { host: "d", key: "secret-d" }])
      const keys = (yield* run.result).map(({ key }: (typeof hosts)[number]) => Redacted.value(key))
      assert.deepStrictEqual(keys, ["secret-c", "secret-d"])
      assert.notInclude(JSON.stringify(Report.toJson(yield* run.report)), "secret-")
    })
  )

  it.effect("hides a secret that the person has typed from reports, journals and models", () =>
    Effect.gen(function* () {
      const Login = z.object({ user: z.string(), password: z.string().meta({ writeOnly: true }).optional() })
      const seen: Array<unknown> = []
      const handler = (params: unknown) => Effect.sync(() => void seen.push(params))
      const journal = Journal.memory()
      const plan = Plan.call(echo(Login, { handler } as never), { user: "ada" })
      const run = yield* Effect.provideService(start(plan), Journal.Current, journal)
      yield* run.edit({ user: "ada", password: "hunter2" })
      const report = Report.toJson(yield* run.report)
      assert.deepStrictEqual(seen, [{ user: "ada", password: "hunter2" }])
      assert.deepStrictEqual(report.calls[0]?.editedParams, { user: "ada", password: "<redacted>" })
      assert.notInclude(JSON.stringify([report, journal.events]), "hunter2")
    })
  )

  it.effect("keeps a random default that was shown, but may remove a planned value", () =>
    Effect.gen(function* () {
      let drawn = 0
      const Order = z.object({ euros: z.number(), cc: z.string().optional(), id: z.number().default(() => ++drawn) })
      const plan = Plan.call(echo(Order), { euros: 800, cc: "ada" })
      const paused = yield* suspend(plan)
      const { effectiveParams, id } = paused.questions[0]!
      const answers = { [id]: { approved: true, params: { euros: 80 } } }
      assert.deepStrictEqual(yield* resume(plan, paused, { answers }), { euros: 80, id: Object(effectiveParams).id })
    })
  )

  it.effect("is not mistaken for a comment if the tool has a parameter of that name", () =>
    Effect.gen(function* () {
      const params = { comment: "Fixed" }
      const plan = Plan.call(echo(z.object({ comment: z.string() })), params)
      for (const remark of [{ comment: "fine", params }, { comment: "" }, { comment: null }, { reason: "fine" }]) {
        const run = yield* start(plan)
        assert.include(yield* run.refusalOf({ approved: true, comment: "Solved" }), 'put a remark into "reason"')
        yield* run.answer(run.question.id, { approved: true, ...remark })
        assert.deepStrictEqual(yield* run.result, params)
      }
    })
  )

  it.effect("keeps every digit of a long integer", () =>
    Effect.gen(function* () {
      const plan = Plan.call(echo(z.object({ id: z.bigint(), why: z.string() })), { id: 2n ** 62n + 1n, why: "a" })
      const paused = yield* suspend(plan)
      const { id, params } = paused.questions[0]!
      const answers = { [id]: { approved: true, params: { ...(params as object), why: "b" } } }
      assert.deepStrictEqual(yield* resume(plan, paused, { answers }), { id: 2n ** 62n + 1n, why: "b" })
    })
  )

  it.effect("sets the cost", () =>
    Effect.gen(function* () {
      const Pay = echo(z.object({ euros: z.number() }), { cost: ({ euros }: any) => ({ euros }) })
      const options = { budget: { costs: { euros: 1_000 } } }
      const cheaper = yield* start(Plan.call(Pay, { euros: 800 }), options)
      yield* cheaper.edit({ euros: 80 })
      assert.deepStrictEqual((yield* cheaper.report).budget["euros"], { limit: 1_000, used: 80, reserved: 0 })
      const dearer = yield* start(Plan.call(Pay, { euros: 800 }), options)
      yield* dearer.edit({ euros: 8_000 })
      const { calls, reason } = yield* dearer.report
      assert.deepStrictEqual([reason?._tag, calls[0]?.attempts], ["BudgetExceeded", 0])
    })
  )

  for (const planned of ["a.txt", undefined])
    it.effect(`sets the resource, which was ${planned}`, () =>
      Effect.gen(function* () {
        const seen: Array<string> = []
        const Write = Tool.make("write", {
          parameters: z.object({ file: z.string().optional() }),
          contract: Contract.make({ effect: "mutating", resource: ({ file }) => file }),
          approval: "always",
          handler: () =>
            Effect.andThen(
              Effect.sync(() => seen.push("begin")),
              Effect.delay(
                Effect.sync(() => seen.push("end")),
                10
              )
            )
        })
        const run = yield* start(Plan.all([Plan.call(Write, { file: planned }), Plan.call(Write, {})]))
        for (const { id } of run.questions()) yield* run.answer(id, { approved: true, params: { file: "b.txt" } })
        yield* untilQuiet
        yield* TestClock.adjust(100)
        yield* run.result
        assert.deepStrictEqual(seen, ["begin", "end", "begin", "end"])
      })
    )
})

describe("an edit in a stored session", () => {
  const undoneBy = (undone: Array<unknown>, parameters: Tool.AnySchema = Refund) => {
    const contract = Contract.compensable({ compensate: ({ params }) => Effect.sync(() => undone.push(params)) })
    const confirm = Plan.effect(Question.ask({ prompt: "Keep it?", schema: Schema.Boolean }), Contract.readOnly)
    const call = Plan.call(echo(parameters, { contract }), { order: "a", euros: 800 })
    return Plan.atomic(Plan.all({ refund: call, confirm }))
  }
  const answers = { "r/refund?approval": { approved: true, params: { order: "a", euros: 80 } } }

  it.effect("reaches the undo after a restart, and readers of the log", () =>
    Effect.gen(function* () {
      const undone: Array<unknown> = []
      const paused = yield* resumeAndPause(undoneBy(undone), yield* suspend(undoneBy(undone)), { answers })
      yield* Effect.flip(resume(undoneBy(undone), paused, { deny: ["r/confirm?0"] }))
      assert.deepStrictEqual(undone, [{ order: "a", euros: 8_000 }])
      const [stored] = yield* Session.runs(paused.log, "s")
      assert.deepStrictEqual(stored?.report.calls[0]?.editedParams, { order: "a", euros: 80 })
    })
  )

  it.effect("is refused at once if it is in another field, or does not fit the schema", () =>
    Effect.gen(function* () {
      const { log } = yield* suspend(undoneBy([]))
      const refusalOf = (more: object) =>
        Effect.map(Effect.flip(reply(log, { answers: { "r/refund?approval": { approved: true, ...more } } })), String)
      assert.include(yield* refusalOf({ args: { euros: 80 } }), "/args: this field looks like an edit")
      assert.include(yield* refusalOf({ params: { euros: 80 } }), "/params/order: Missing key")
      yield* reply(log, { answers })
    })
  )

  it.effect("leaves the question open if only the tool's own schema refuses it", () =>
    Effect.gen(function* () {
      const plan = undoneBy(
        [],
        Refund.refine(({ euros }) => euros > 10_000)
      )
      const paused = yield* resumeAndPause(plan, yield* suspend(plan), { answers })
      assert.include(
        paused.questions.map(({ id }) => id),
        "r/refund?approval"
      )
    })
  )

  it.effect("ends the replay if a later schema refuses it", () =>
    Effect.gen(function* () {
      const paused = yield* resumeAndPause(undoneBy([]), yield* suspend(undoneBy([])), { answers })
      const error = yield* Effect.flip(
        resume(
          undoneBy(
            [],
            Refund.refine(({ euros }) => euros > 10_000)
          ),
          paused
        )
      )
      assert.include(error.message, "rejects the parameters with which a person approved call /refund")
    })
  )

  it.effect("that an earlier release ignored stays ignored, and its open approval can be answered", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const ticks = JSON.parse(readFileSync(new URL("golden/ignored-edits.0e67a7d4.json", import.meta.url), "utf8"))
      ticks.forEach((yield* log.open("s")).append)
      const call = Plan.call(
        Tool.make("refund", {
          parameters: z.object({ euros: z.number(), notify: z.boolean().default(true) }),
          contract: Contract.make({ effect: "additive", commit: "marked" }),
          approval: "always",
          handler: (params) => Effect.as(Question.ask({ prompt: "Sure?", schema: Schema.Boolean }), params)
        }),
        { euros: 800 }
      )
      yield* reply(log, { answers: { "r/c?approval": { approved: true, params: { euros: 8 } } } })
      const yes = Questions.answering(({ id }, { answer }) => answer(id, true))
      const run = inSession(log, Fanout.run(Plan.all({ a: call, b: call, c: call }), { runId: "r" }))
      const euros = Object.values(yield* Effect.provide(run, yes)).map(({ euros }) => euros)
      assert.deepStrictEqual(euros, [800, 800, 8])
    })
  )
})

describe("an approval expires", () => {
  it.effect("after the shorter of the limits of its tool and its fan-out", () =>
    Effect.gen(function* () {
      const call = (approvalExpires: number) =>
        Plan.settled(Plan.call({ ...echo(z.object({}), { approvalExpires }), name: `t${approvalExpires}` }, {}))
      const run = yield* start(Plan.all({ a: call(10), b: call(90) }), { approvalExpires: 50 })
      assert.deepStrictEqual(
        run.questions().map(({ expiresAt }) => expiresAt),
        [10, 50]
      )
      yield* TestClock.adjust(20)
      assert.include(yield* run.refusalOf(true), "it expired")
      yield* TestClock.adjust(40)
      assert.deepStrictEqual(outcomes(yield* run.report), { "/a": "Denied", "/b": "Denied" })
    })
  )

  it.effect("while no process runs its session", () =>
    Effect.gen(function* () {
      const options = { approvalExpires: "1 second" } as const
      const paused = yield* suspend(refund, options)
      yield* TestClock.adjust(2_000)
      const late = yield* Effect.flip(reply(paused.log, { answers: { [paused.questions[0]!.id]: true } }))
      assert.include(late.message, "it expired")
      const error = yield* Effect.flip(resume(refund, paused, {}, options))
      assert.strictEqual(Fanout.reportOf(error)?.calls[0]?.outcome._tag, "Denied")
    })
  )

  it.effect("only by a valid duration", () =>
    Effect.gen(function* () {
      const plan = Plan.all([Plan.call(echo(z.object({}), { approvalExpires: "soon" as never }), {}), no("never runs")])
      const { message } = yield* Effect.flip(Fanout.run(plan, { approvalExpires: -1 }))
      assert.include(message, 'approvalExpires of "echo": invalid duration "soon"')
      assert.include(message, "/approvalExpires")
    })
  )
})
