/**
 * With `approveFirst`, no call with side effects starts while an approval of its plan is open.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Questions, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as TestClock from "effect/testing/TestClock"
import * as z from "zod"
import { atEveryCrash } from "../steps/shop.ts"
import { no, outcomes, prng, untilQuiet } from "../support.ts"
import { inSession, reply, resume, resumeAndPause, suspend } from "./stored.ts"

const options = { approveFirst: true }

const world = () => {
  const ran: Array<string> = []
  const tool = (name: string, effect: "none" | "additive", approval: "always" | "never") => {
    const made = Tool.make(name, {
      parameters: z.object({ id: z.string(), on: z.string().optional() }),
      contract: Contract.make({ effect, resource: ({ on }) => on }),
      approval,
      handler: ({ id }) => Effect.sync(() => void ran.push(id))
    })
    return (id: string, on?: string) => Plan.call(made, on === undefined ? { id } : { id, on })
  }
  return {
    ran,
    read: tool("read", "none", "never"),
    write: tool("write", "additive", "never"),
    asks: tool("asks", "additive", "always")
  }
}

describe("with approveFirst", () => {
  for (const concurrency of [1, 8])
    it.effect(`reads run, and writes wait for the last approval, with a concurrency of ${concurrency}`, () =>
      Effect.gen(function* () {
        const { asks, ran, read, write } = world()
        const plan = Plan.all([write("mail"), asks("refund"), read("look"), asks("close")])
        const handle = yield* Fanout.start(plan, { ...options, concurrency })
        yield* untilQuiet
        const [refund, close] = handle.questions()
        yield* handle.answer(refund!.id, true)
        yield* untilQuiet
        assert.deepStrictEqual(ran, ["look"])
        yield* handle.answer(close!.id, true)
        yield* handle.result
        assert.sameMembers(ran, ["look", "mail", "refund", "close"])
      })
    )

  it.effect("a refusal ends the plan before anything has changed, unless the plan can do without that call", () =>
    Effect.gen(function* () {
      const { asks, ran, write } = world()
      const denying = Effect.provide(Questions.answering(({ id }, { deny }) => deny(id)))
      const error = yield* denying(
        Effect.flip(Fanout.run(Plan.all({ mail: write("mail"), refund: asks("refund") }), options))
      )
      assert.deepStrictEqual(outcomes(Fanout.reportOf(error)!), { "/mail": "Skipped", "/refund": "Denied" })
      yield* denying(Fanout.run(Plan.all([write("mail"), Plan.settled(asks("refund"))]), options))
      assert.deepStrictEqual(ran, ["mail"])
    })
  )

  it.effect("a session is suspended with its writes held, and a read behind one of them", () =>
    Effect.gen(function* () {
      const { asks, ran, read, write } = world()
      const plan = Plan.all({ w: write("w", "file"), r: read("r", "file"), a: asks("a"), b: asks("b", "file") })
      const paused = yield* resumeAndPause(
        plan,
        yield* suspend(plan, options),
        { answers: { "r/a?approval": true } },
        options
      )
      assert.deepStrictEqual(ran, [])
      yield* resume(plan, paused, { answers: { "r/b?approval": true } }, options)
      assert.deepStrictEqual(
        ran.filter((id) => id !== "a"),
        ["w", "r", "b"]
      )
    })
  )

  it.effect("a deadline pauses while its write is held", () =>
    Effect.gen(function* () {
      const { asks, ran, write } = world()
      const handle = yield* Fanout.start(Plan.all([Plan.deadline(write("mail"), 100), asks("refund")]), options)
      yield* untilQuiet
      yield* TestClock.adjust(1_000)
      yield* handle.answer(handle.questions()[0]!.id, true)
      yield* handle.result
      assert.sameMembers(ran, ["mail", "refund"])
    })
  )

  it.effect("a fallback that is not needed holds nothing back", () =>
    Effect.gen(function* () {
      const { asks, ran, read, write } = world()
      yield* Fanout.run(
        Plan.all([write("mail"), Plan.firstSuccess([read("cache"), asks("buy")], { stagger: "infinity" })]),
        options
      )
      assert.deepStrictEqual(ran, ["mail", "cache"])
    })
  )

  for (const isApproved of [true, false])
    it.effect(
      `a write that waits for a permit is held once a fallback asks, until a ${isApproved ? "yes" : "no"}`,
      () =>
        Effect.gen(function* () {
          const { asks, ran, write } = world()
          const fallback = Plan.firstSuccess([no("empty", 10), asks("buy")], { stagger: "infinity" })
          const slow = Plan.effect(Effect.sleep(20), Contract.make({ effect: "additive" }))
          const plan = Plan.all({ fallback, slow, mail: write("mail") })
          const handle = yield* Fanout.start(plan, { ...options, limits: { concurrency: 2 } })
          yield* untilQuiet
          yield* TestClock.adjust(100)
          assert.deepStrictEqual(ran, [])
          yield* handle.answer(handle.questions()[0]!.id, isApproved)
          const report = yield* handle.report
          assert.sameMembers(ran, isApproved ? ["mail", "buy"] : [])
          assert.strictEqual(outcomes(report)["/mail"], isApproved ? "Succeeded" : "Skipped")
        })
    )

  it("such a write stays held after a crash at any tick", () =>
    atEveryCrash(
      ({ Approved, Full, Mail }) => {
        const full = (millis: number) => Plan.call(Full, { what: "seat", millis })
        const fallback = Plan.firstSuccess([full(10), Plan.call(Approved, { what: "buy", millis: 1 })], {
          stagger: "infinity"
        })
        const plan = Plan.all([fallback, Plan.settled(full(20)), Plan.settled(full(20)), Plan.call(Mail)])
        return Fanout.run(plan, { ...options, limits: { concurrency: 2 } })
      },
      async (session, when) => {
        await session.run()
        // a restart may give the mail its permit before the fallback is needed
        const events = Effect.runSync(Session.journal(session.log, "s"))
        const asked = events.findIndex(({ type }) => type === "question.asked")
        assert.isAbove(asked, 0, when)
        const started = events.slice(asked).filter((event) => event.type === "attempt.started" && event.call === "/3")
        assert.deepStrictEqual(started, [], when)
        session.answer(true)
        await session.run()
        if (!events.some((event) => event.type === "attempt.started" && event.call === "/3"))
          assert.sameMembers(session.ledger, ["mail", "book buy"], when)
        assert.deepStrictEqual(session.violations(), [], when)
      }
    ))

  it.effect("a held call asks once a deployment gives it an approval", () =>
    Effect.gen(function* () {
      const { asks, ran, write } = world()
      const plan = Plan.all({ mail: write("mail"), refund: asks("refund") })
      const stricter = { ...options, approval: "always" } as const
      const paused = yield* resumeAndPause(
        plan,
        yield* suspend(plan, options),
        { answers: { "r/refund?approval": true } },
        stricter
      )
      assert.deepStrictEqual([ran, paused.questions.map(({ call }) => call)], [[], ["/mail"]])
    })
  )

  it.effect("the fan-outs of sessions and of handlers obey it", () =>
    Effect.gen(function* () {
      const { asks, ran, write } = world()
      const inner = Fanout.run(Plan.all([write("mail"), asks("refund")]))
      const outer = Plan.effect(inner, Contract.make({ effect: "additive", commit: "marked" }))
      const error = yield* Effect.flip((yield* Session.make()).fanout(outer, options))
      assert.deepStrictEqual([ran, Fanout.reportOf(error)?.status], [[], "suspended"])
    })
  )

  it.effect("random plans, answered one question per process, never act early and always end", () =>
    Effect.gen(function* () {
      for (let seed = 1; seed <= 60; seed++) {
        const random = prng(seed)
        const { asks, ran, read, write } = world()
        const calls = Array.from({ length: 2 + random.int(5) }, (_, i) => {
          const kind = random.int(4)
          const call = [read, write, asks][kind]?.(`${"rwa"[kind]}${i}`, [undefined, "x", "y"][random.int(3)])
          return Plan.settled(call ?? no("fails"))
        })
        const log = Log.memory()
        const run = Effect.result(
          inSession(log, Fanout.run(Plan.all(calls), { ...options, concurrency: 1 + random.int(3) }))
        )
        for (let end = yield* run; end._tag === "Failure"; end = yield* run) {
          const questions = end.failure._tag === "Suspended" ? end.failure.questions : assert.fail(String(end.failure))
          assert.deepStrictEqual(
            ran.filter((id) => !id.startsWith("r")),
            [],
            `seed ${seed}`
          )
          yield* reply(log, { answers: { [questions[random.int(questions.length)]!.id]: random.int(3) > 0 } })
        }
        assert.strictEqual(new Set(ran).size, ran.length, `seed ${seed}`)
      }
    })
  )
})
