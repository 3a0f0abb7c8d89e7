/** Other libraries take the model as an option. Here it is a service, and `node` runs TypeScript without checking it. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import { hasProperty } from "effect/Predicate"
import { LanguageModel } from "../effectAi.ts"

export const looksLikeModel = (value: unknown): boolean =>
  typeof value === "string" || Layer.isLayer(value) || hasProperty(value, "doStream")

export const provideModelHint: string =
  "Write .pipe(Effect.provide(layer)) after the run, with AiSdkModel.layer(model) or the layer of an effect/ai model"

export const currentModel: Effect.Effect<typeof LanguageModel.LanguageModel.Service> = Effect.flatMap(
  Effect.serviceOption(LanguageModel.LanguageModel),
  Option.match({
    onSome: Effect.succeed,
    onNone: () => Effect.die(new Error(`the agent has no LanguageModel. ${provideModelHint}`))
  })
)
