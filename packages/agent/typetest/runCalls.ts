import { AiTools } from "@toolscope/agent"
import { Attempt, type Budget, Contract, Plan } from "@toolscope/core"
import { Context, Effect, Schema, type Stream } from "effect"
import { LanguageModel, Tool, Toolkit } from "effect/ai"
import { same } from "../../core/typetest/expect.ts"

type Model = LanguageModel.LanguageModel
class Audit extends Context.Service<Audit, number>()("Audit") {}
class Cache extends Context.Service<Cache, string>()("Cache") {}
class Own extends Context.Service<Own, boolean>()("Own") {}
declare const loop: Effect.Effect<string, "own", Own | Model>
declare const parts: Stream.Stream<number, "own", Own>
declare const maybe: Budget.Budget | undefined

export const plain = loop.pipe(AiTools.runCalls(), AiTools.conversation("7"))
same<typeof plain, typeof loop>(true)

export const streamed = parts.pipe(AiTools.runCalls({ timeout: "5 seconds" }), AiTools.conversation("7"))
same<typeof streamed, Stream.Stream<number, "own", Own | Model>>(true)

export const limited = loop.pipe(AiTools.runCalls({ budget: { attempts: 12 } }))
same<typeof limited, Effect.Effect<string, "own" | AiTools.BudgetError, Own | Model>>(true)
export const perhaps = parts.pipe(AiTools.runCalls({ budget: maybe }))
same<typeof perhaps, Stream.Stream<number, "own" | AiTools.BudgetError, Own | Model>>(true)
export const caught = Effect.catchTag(limited, "BudgetError", ({ message }) => Effect.succeed(message))
same<typeof caught, typeof loop>(true)

export const planned = loop.pipe(
  AiTools.runCalls({ plan: (calls) => Plan.firstSuccess(calls.map(({ plan }) => plan)) })
)
same<typeof planned, typeof loop>(true)

export const reported = loop.pipe(AiTools.runCalls({ onReport: () => Effect.asVoid(Effect.service(Audit)) }))
same<typeof reported, Effect.Effect<string, "own", Own | Audit | Model>>(true)

export const both = loop.pipe(
  AiTools.runCalls({
    plan: (calls) =>
      Plan.all([...calls.map(({ plan }) => plan), Plan.effect(Effect.service(Cache), Contract.readOnly)]),
    onReport: () => Effect.asVoid(Effect.service(Audit)),
    budget: { attempts: 1 }
  })
)
same<typeof both, Effect.Effect<string, "own" | AiTools.BudgetError, Own | Audit | Cache | Model>>(true)

const toolkit = Toolkit.make(Tool.make("pay", { success: Schema.Number, failure: Schema.String }))
export const generation = LanguageModel.generateText({ prompt: "Pay", toolkit })
export const wrapped = generation.pipe(AiTools.runCalls())
same<typeof wrapped, typeof generation>(true)

// @ts-expect-error there is no such option
AiTools.runCalls({ budgets: { attempts: 1 } })
// @ts-expect-error a report must not fail the loop
AiTools.runCalls({ onReport: () => Effect.fail("full") })

export const sent = Attempt.tryPromise({
  try: (signal) => Promise.resolve(signal.aborted),
  catch: () => "lost" as const
})
same<typeof sent, Effect.Effect<boolean, "lost">>(true)
