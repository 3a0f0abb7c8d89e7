/** The first job that fails in an outage interrupts its siblings, which meet the same outage while they are handed over. */
import { assert, describe } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Session, Tool } from "@toolscope/core"
import { Effect, Schema } from "effect"
import { down } from "../office.ts"
import { composite, type Desk, Echo, errorOf, jobs, reading, test, type Work } from "./desk.ts"

const beside = (first: Work, other: Work): Work =>
  Effect.map(Effect.all([first, other], { concurrency: 2 }), ([value]) => value)

describe("a sibling job finishes after an outage", () => {
  const siblings: Record<string, (desk: Desk, isDown: () => boolean) => Work> = {
    alone: () => Echo.run("b"),
    "in a composite tool": () => Fanout.call(composite(() => Echo.run("b"))),
    "in a nested job": () => Session.resumable(Echo.run("b"), "inner"),
    "whose model has timed out": () => Agent.make("hasty", { model: { timeout: 150, retries: 0 } }).run("b"),
    "whose read has timed out": (_, isDown) =>
      Fanout.call(
        reading(
          Effect.suspend(() => (isDown() ? Effect.never : Effect.succeed("b"))),
          { timeout: 200 }
        )
      ),
    "whose other answer has come meanwhile": () => beside(Echo.run("b"), Echo.run("slow")),
    "whose write has ended meanwhile": ({ mailing }) => beside(Echo.run("b"), Fanout.call(mailing(400), { task: "b" })),
    "whose read has outlasted the drain": () => beside(Echo.run("b"), Fanout.call(reading(Effect.sleep(5_000)))),
    "that had failed first, and was still stopping a read": () =>
      Effect.as(beside(Echo.run("early"), Fanout.call(reading(Effect.uninterruptible(Effect.sleep(300))))), "b")
  }
  for (const [name, make] of Object.entries(siblings))
    test(name, function* (desk) {
      let isDown = true
      const failsAfter: Record<string, number> = { early: 50, a: 100, b: 200 }
      desk.provider.trouble = (text) => {
        if (text === "slow") return { text, after: 400 }
        return isDown ? { ...down, after: failsAfter[text]! } : undefined
      }
      const batch = jobs((x) => (x === "a" ? Echo.run(x) : make(desk, () => isDown)), 2, ["a", "b"])
      assert.strictEqual((yield* errorOf(batch)).reason._tag, "ModelFailed")
      isDown = false
      assert.deepStrictEqual(yield* batch, ["a", "b"])
      assert.isAtMost(desk.mails.length, 1)
      assert.isAtMost(desk.asked.filter((text) => text === "slow").length, 1)
    })
})

test("a handover keeps the step with which a job has handled its outage", function* ({ asked, provider }) {
  provider.trouble = () => down
  let steps = 0
  const step = Session.step(
    "count",
    Effect.sync(() => ++steps),
    { success: Schema.Int }
  )
  const job = Session.resumable(
    Effect.tap(
      Effect.catch(Echo.run("x"), () => step),
      Effect.sleep(500)
    ),
    "x"
  )
  yield* Effect.timeoutOption(job, 200)
  assert.deepStrictEqual([yield* job, asked], [1, ["x"]])
})

test("a handover keeps a read that has ended during its drain, beside one whose service was away", function* () {
  let paid = 0
  const away = () => Promise.reject(Object.assign(new Error("unavailable"), { status: 503 }))
  const News = Tool.fromPromise("news", { contract: Contract.readOnly, execute: away })
  const Research = reading(Effect.suspend(() => (paid++, Effect.sleep(2_000))))
  const languageModel = ScriptedModel.byPlace([[{ call: "news" }, { call: "read" }], "Done."])
  const brief = Agent.make("analyst", { tools: [News, Research], languageModel }).run("Brief me")
  const job = Effect.timeout(Session.resumable(brief, "brief", { drain: "10 seconds" }), 1_500)
  assert.deepStrictEqual([yield* Effect.retry(job, { times: 3 }), paid], ["Done.", 1])
})
