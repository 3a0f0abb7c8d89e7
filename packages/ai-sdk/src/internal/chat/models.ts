/**
 * The option `model` of `createChats`: one model, or a list in which each takes over the failed calls of those before it.
 */
import { Agent, AiSdkModel } from "@toolscope/agent"
import type { ListedPrice } from "@toolscope/agent/internal/shared/chats"
import * as Arr from "effect/Array"
import * as ExecutionPlan from "effect/ExecutionPlan"
import * as Struct from "effect/Struct"
import type { ChatRules } from "./rules.ts"
import type { ChatsOptions, FixedModels, ListedModel } from "./types.ts"
import { formatModelName, withSdkSteps } from "./steps/model.ts"

const priceOptionNames = ["ceiling", "charge"] as const

/** The fields of `modelSettings` that are for the agent, and not for the provider. */
export const agentModelOptionNames = [...priceOptionNames, "limit", "retries", "timeout"] as const

export const makeModelLayer = (
  { model, modelSettings = {} }: Pick<ChatsOptions, "modelSettings"> & { readonly model: FixedModels },
  tools: NonNullable<AiSdkModel.Options["tools"]>,
  { filterProviderTools }: ChatRules
): ReturnType<typeof AiSdkModel.layer> => {
  const models = Arr.ensure<AiSdkModel.Model | ListedModel>(model).map((entry): ListedModel =>
    "model" in entry && !("doStream" in entry) ? entry : { model: entry as AiSdkModel.Model }
  )
  const findPrice = (name: string): ListedPrice | undefined => {
    const entry = models.find(({ model }) => formatModelName(model) === name)
    return (
      entry && {
        price: Struct.pick(entry, priceOptionNames),
        hasCharge: (entry.charge ?? modelSettings.charge) != null
      }
    )
  }
  const [primary, ...fallbacks] = models.map(({ model, ...ownSettings }) => {
    const settings = { ...Struct.omit({ ...modelSettings, ...ownSettings }, agentModelOptionNames), tools }
    return {
      provide: Agent.priced(
        AiSdkModel.layer(withSdkSteps(model, filterProviderTools, findPrice), settings),
        Struct.pick(ownSettings, priceOptionNames)
      )
    }
  })
  return fallbacks.length === 0 ? primary!.provide : Agent.fallback(ExecutionPlan.make(primary!, ...fallbacks))
}
