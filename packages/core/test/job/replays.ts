/**
 * Runs a stored program in virtual time, once or until all its questions are answered.
 */
import { Contract, Log, Plan, Question, Session } from "@toolscope/core"
import { orderedStep } from "@toolscope/core/internal/shared/replay"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { Scope } from "effect/Scope"
import { TestClock } from "effect/testing"

export const read = <A, E>(effect: Effect.Effect<A, E>) => Plan.effect(effect, Contract.readOnly)
/** Stands for any work that takes time, so several of these may overlap under one name. */
export const step = (millis: number) => orderedStep("think", Effect.sleep(millis), { success: Schema.Void })
/** An irreversible call that adds its name to `done`, and returns it. */
export const act = (done: Array<string>, name: string) =>
  Plan.effect(
    Effect.as(
      Effect.sync(() => done.push(name)),
      name
    ),
    Contract.irreversible
  )
export const inSession = <A, E>(body: (session: Session.Session) => Effect.Effect<A, E, Scope>) =>
  Effect.scoped(Effect.flatMap(Session.make(), body))
export const ask = (prompt: string) => read(Question.ask({ prompt, schema: Schema.String }))

/** One process. Returns the value, the tag of the error, or "hangs" after two virtual minutes. */
export const runOnce = Effect.fn(function* (program: Effect.Effect<unknown, unknown>, log: Log.Log, id = "s") {
  const run = Effect.catch(Session.run(program, { id, log, ifRunning: "takeOver" }), (error) =>
    Effect.succeed((error as { _tag: string })._tag)
  )
  const fiber = yield* Effect.forkDetach(run)
  for (let i = 0; i < 240 && fiber.pollUnsafe() === undefined; i++) yield* TestClock.adjust(500)
  return yield* fiber.pollUnsafe() ?? Effect.succeed("hangs")
})

/** Answers each question with its prompt, until the program is no longer suspended. */
export const finish = Effect.fn(function* (program: Effect.Effect<unknown, unknown>, log = Log.memory(), id = "s") {
  for (let i = 0; i < 10; i++) {
    const end = yield* runOnce(program, log, id)
    if (end !== "Suspended") return end
    for (const one of yield* Session.questions(log, id))
      if (one.state === "open") yield* Session.answer(log, id, one.id, one.prompt)
  }
  return "suspended forever"
})

/** Removes the random part of the idempotency keys in a text. */
export const unsalted = (text: string): string => text.replace(/_\w{16}\b/g, "")
