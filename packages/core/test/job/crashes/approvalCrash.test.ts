import { assert, describe, it } from "@effect/vitest"
import { Contract, Log, Plan, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as TestClock from "effect/testing/TestClock"

/** A log whose process ends before it can store this tick. */
const endingAt = (log: Log.Log, tick: number): { readonly log: Log.Log; readonly hasEnded: () => boolean } => {
  let left = tick
  return {
    hasEnded: () => left < 0,
    log: {
      ...log,
      open: (session) =>
        Effect.map(log.open(session), (opened) => ({
          ...opened,
          append: (tick) => {
            if (left-- > 0) opened.append(tick)
            else left = -1
          },
          flush: Effect.suspend(() => (left < 0 ? Effect.never : opened.flush))
        }))
    }
  }
}

describe("calls that need an approval, wherever their process ends", () => {
  for (const concurrency of [undefined, 1])
    it.effect(
      `start once they have it, and never without it (session with ${concurrency ?? "any number of"} permits)`,
      () =>
        Effect.gen(function* () {
          const memory = Log.memory()
          for (let first = 0, isOver = false; !isOver; first++)
            for (let second = 0, isLast = false; !isLast; second++) {
              const id = `s${first}.${second}`
              const done: Array<string> = []
              const act = (name: string) =>
                Plan.settled(
                  Plan.effect(
                    Effect.sync(() => void done.push(name)),
                    Contract.idempotent
                  )
                )
              const program = Effect.gen(function* () {
                const session = yield* Session.make(concurrency === undefined ? {} : { limits: { concurrency } })
                const plan = Plan.all({ yes: act("yes"), no: act("no"), also: act("also") })
                return yield* session.fanout(plan, { approval: "always" })
              }).pipe(Effect.scoped)
              const processes = [endingAt(memory, first), endingAt(memory, second)]
              for (const log of [...processes.map(({ log }) => log), memory, memory]) {
                const fiber = yield* Effect.forkDetach(Effect.exit(Session.run(program, { id, log })))
                for (let i = 0; i < 3; i++) yield* TestClock.adjust("1 second")
                if (log === memory) assert.isDefined(fiber.pollUnsafe(), `${id} hangs`)
                for (const { call, id: question, state } of yield* Session.questions(memory, id))
                  if (state === "open") yield* Effect.ignore(Session.answer(memory, id, question, call !== "/no"))
              }
              const { also, no, yes } = yield* Session.run(program, { id, log: memory })
              assert.deepStrictEqual([yes._tag, no._tag, also._tag], ["Succeeded", "Denied", "Succeeded"], id)
              assert.notInclude(done, "no", id)
              isLast = !processes[1]!.hasEnded()
              isOver = !processes[0]!.hasEnded()
            }
        })
    )
})
