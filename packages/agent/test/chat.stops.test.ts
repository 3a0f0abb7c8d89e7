/**
 * A message that stops the model, after a crash at any moment.
 */
import { assert, it } from "@effect/vitest"
import { Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as TestClock from "effect/testing/TestClock"
import { bank, chatIn, mortal, suspendedBy } from "./chats.ts"

it.effect("a stop that meets an unfinished answer replays in the same way", () =>
  Effect.gen(function* () {
    for (let at = 0, hasCrashed = true; hasCrashed; at++) {
      const memory = Log.memory()
      const { log, process } = mortal(memory, at)
      const { payments, tools } = bank({ approval: "always" })
      yield* Effect.forkDetach(Effect.exit(chatIn(log, { tools }).post("the rent")))
      yield* TestClock.adjust("1 minute")
      hasCrashed = process.hasEnded

      const { run, send } = chatIn(memory, { tools })
      const settled = Effect.flatMap(Effect.forkChild(run), (fiber) =>
        Effect.andThen(TestClock.adjust("1 minute"), Fiber.join(fiber))
      )
      yield* send("the garden", { stop: true })
      const questions = suspendedBy(yield* Effect.flip(settled))
      for (const { id } of questions) yield* Session.answer(memory, "chat-1", id, true)
      assert.strictEqual((yield* settled)._tag, "Answered")
      assert.lengthOf(payments, questions.length)
      assert.strictEqual(payments.at(-1)![1], "the garden")
    }
  })
)
