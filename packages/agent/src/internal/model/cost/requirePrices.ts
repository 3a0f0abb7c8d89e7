/**
 * Refuses a model that the budget of its session could not count. The check runs outside the model's fan-out, so no
 * log stores the refusal, and no fallback takes over.
 */
import type { Session, Tool } from "@toolscope/core"
import { isNextFanoutStored, listLimitedCosts } from "@toolscope/core/internal/shared/sessionAccess"
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import type { LanguageModel } from "../../effectAi.ts"
import { listModelServices } from "../fallback.ts"
import type { Price } from "./bill.ts"
import { EnclosingAgentPrice, resolveModelPrice, resolveStatedPrice, type Stated, withTokenPrice } from "./price.ts"
import { findUnpricedUnit, MissingPrice } from "./reserve.ts"

/** Under this key, the tool of a sub-agent has its {@link SubAgentSettings}. A guarded copy keeps them. */
export const subAgentSettingsKey = "~@toolscope/agent/subAgentSettings"

interface SubAgentSettings {
  readonly tools: ReadonlyArray<Tool.Any>
  readonly model?: Partial<Price>
  readonly languageModel?: Layer.Layer<LanguageModel.LanguageModel, unknown>
}

/** The message for the first of these models that lacks a price, if any does. */
type Refusal = Effect.Effect<string | undefined, never, LanguageModel.LanguageModel>

const checkModels = (units: ReadonlyArray<string>, { price, subject }: { price: Stated; subject: string }): Refusal =>
  Effect.contextWith((services: Context.Context<LanguageModel.LanguageModel>) => {
    const [unit] = listModelServices(services).flatMap(
      (modelServices) => findUnpricedUnit(units, resolveModelPrice(modelServices, withTokenPrice(price))) ?? []
    )
    return Effect.succeed(
      unit &&
        `the budget limits "${unit}", but ${subject} has no price in it: give it a charge, even of 0, with model: { charge } or Agent.priced`
    )
  })

const checkSubAgents = Effect.fnUntraced(function* (
  units: ReadonlyArray<string>,
  callerPrice: Stated,
  tools: Iterable<Tool.Any>
): Effect.fn.Return<string | undefined, never, LanguageModel.LanguageModel> {
  for (const tool of tools) {
    const settings = Reflect.get(tool, subAgentSettingsKey) as SubAgentSettings | undefined
    if (settings === undefined) continue
    const check = Effect.gen(function* () {
      const price = yield* resolveStatedPrice(settings.model)
      const subject = `a model of the sub-agent "${tool.name}"`
      return (yield* checkModels(units, { price, subject })) ?? (yield* checkSubAgents(units, price, settings.tools))
    }).pipe(Effect.provideService(EnclosingAgentPrice, callerPrice))
    // A layer that cannot be built here is checked when its agent runs, which also reports its failure.
    const refusal = yield* settings.languageModel === undefined
      ? check
      : Effect.provide(check, settings.languageModel).pipe(
          Effect.catch(() => Effect.undefined),
          Effect.catchDefect(() => Effect.undefined)
        )
    if (refusal !== undefined) return refusal
  }
  return undefined
})

/**
 * Dies unless the current model, its fallbacks and the sub-agents among `tools` have a price in every unit that the
 * session, or a budget around it, limits. An answer that comes from the log needs no price.
 */
export const requirePrices = (
  session: Session.Session,
  price: Stated,
  tools: Iterable<Tool.Any>
): Effect.Effect<void, never, LanguageModel.LanguageModel> => {
  // every model has a price in tokens
  const units = listLimitedCosts(session).filter((unit) => unit !== "tokens")
  if (units.length === 0 || isNextFanoutStored(session)) return Effect.void
  return Effect.gen(function* () {
    const refusal =
      (yield* checkModels(units, { price, subject: "a model" })) ?? (yield* checkSubAgents(units, price, tools))
    if (refusal !== undefined) yield* Effect.die(new MissingPrice(refusal))
  })
}
