/** Tools with a ledger, and models that read the conversation, for the tests of `Agent.make`. */
import { ScriptedModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import * as AiError from "effect/ai/AiError"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as TestClock from "effect/testing/TestClock"

export const down = {
  fail: AiError.make({ module: "test", method: "ask", reason: new AiError.QuotaExhaustedError({}) })
}

export const makeOffice = () => {
  const did: Array<string> = []
  const note = (what: string) => Effect.sync(() => void did.push(what))
  const Pay = Tool.make("pay", { contract: Contract.irreversible, handler: () => note("pay") })
  const hold = (name: string) =>
    Tool.make(name, {
      contract: Contract.compensable({ compensate: () => note(`undo ${name}`) }),
      handler: () => note(name)
    })
  return { did, hold, note, Pay }
}

/** Calls the tool in every new conversation. After its result, gives these answers in order, and repeats the last. */
export const calling = (call: string, ...then: Array<ScriptedModel.Turn>) =>
  ScriptedModel.make(({ content }) => {
    if (!content.some(({ role }) => role === "tool")) return [{ call }]
    return then.length > 1 ? then.shift()! : then[0]!
  })

/** Advances the clock until the effect has ended. */
export const inTime = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.gen(function* () {
    const fiber = yield* Effect.forkChild(effect)
    while (fiber.pollUnsafe() === undefined) {
      for (let i = 0; i < 50; i++) yield* Effect.yieldNow
      yield* TestClock.adjust(100)
    }
    return yield* Fiber.join(fiber)
  })
