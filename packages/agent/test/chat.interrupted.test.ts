/**
 * A chat continues after its program interrupted the agent for a reason that no replay repeats.
 */
import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as TestClock from "effect/testing/TestClock"
import { said } from "./chats.ts"

const Slow = Tool.make("slow", { contract: Contract.readOnly, handler: () => Effect.sleep(100) })
const model = ScriptedModel.layer(({ content }) =>
  content.at(-1)!.role === "user" ? { calls: [{ call: "slow" }], after: 10 } : { text: "Done.", after: 10 }
)

/** Returns `undefined` if the effect has not ended after ten virtual seconds. */
const exitOf = Effect.fn(function* <A, E>(effect: Effect.Effect<A, E>) {
  const fiber = yield* Effect.forkDetach(effect)
  for (let i = 0; i < 200 && fiber.pollUnsafe() === undefined; i++) yield* TestClock.adjust(50)
  return fiber.pollUnsafe()
})

for (const at of ["TurnBegan", "Called", "Started", "Results", "Text"])
  it.effect(`a chat answers the next message after the reader of its stream has failed at ${at}`, () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const post = <A, E>(text: string, answer: Effect.Effect<A, E, any>) =>
        Agent.send(log, "chat", text).pipe(
          Effect.andThen(Session.run(answer, { id: "chat", log })),
          Effect.provide(model),
          (effect) => exitOf(effect as Effect.Effect<A, unknown>)
        )
      const options = { chat: true, tools: [Slow] } as const
      const gone = Stream.runForEach(Agent.stream(options), ({ _tag }) =>
        _tag === at ? Effect.fail("the client is gone") : Effect.void
      )
      assert.strictEqual((yield* post("one", gone))?._tag, "Failure")
      for (const text of ["two", "three"]) {
        const { history } = yield* (yield* post(text, Agent.run(options))) ?? Effect.die("the chat hangs")
        assert.deepStrictEqual(said(history).slice(-3), [text, "(results)", "Done."])
      }
    })
  )

it.effect("a chat answers all later messages, wherever a timeout has interrupted it", () =>
  Effect.gen(function* () {
    for (let millis = 1; millis < 60; millis += 2) {
      const memory = Log.memory()
      const log: Log.Log = {
        ...memory,
        open: (id) =>
          Effect.map(memory.open(id), (opened) => ({
            ...opened,
            flush: Effect.delay(opened.flush, 2),
            mail: Effect.delay(opened.mail, 2)
          }))
      }
      const agent = Agent.run({ chat: true, prompt: [{ role: "assistant", content: "Welcome!" }], tools: [Slow] })
      const run = Effect.provide(Session.run(agent, { id: "chat", log }), model)
      yield* Agent.send(log, "chat", "one")
      yield* exitOf(Effect.timeout(run, millis))
      for (const text of ["two", "three"]) {
        yield* Agent.send(log, "chat", text)
        assert.strictEqual((yield* exitOf(run))?._tag, "Success", `${text}, after a timeout of ${millis} ms`)
      }
    }
  })
)
