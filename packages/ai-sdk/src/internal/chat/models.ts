/**
 * The option `model` of `createChats`: one model, or a list in which each takes over the failed calls of those before it.
 */
import { Agent, AiSdkModel } from "@toolscope/agent"
import type { ListedPrice } from "@toolscope/agent/internal/shared/chats"
import * as Arr from "effect/Array"
import * as ExecutionPlan from "effect/ExecutionPlan"
import * as Struct from "effect/Struct"
import type { Rules } from "./rules.ts"
import type { ChatsOptions, FixedModels, ListedModel } from "./types.ts"
import { nameOf, stepping } from "./steps/model.ts"

const ofPrices = ["ceiling", "charge"] as const

export const ofModelCalls = [...ofPrices, "limit", "retries", "timeout"] as const

export const modelOf = (
  { model, modelSettings = {} }: Pick<ChatsOptions, "modelSettings"> & { readonly model: FixedModels },
  tools: NonNullable<AiSdkModel.Options["tools"]>,
  { narrowed }: Rules
): ReturnType<typeof AiSdkModel.layer> => {
  const listed = Arr.ensure<AiSdkModel.Model | ListedModel>(model).map((entry): ListedModel =>
    "model" in entry && !("doStream" in entry) ? entry : { model: entry as AiSdkModel.Model }
  )
  const priceOf = (name: string): ListedPrice | undefined => {
    const entry = listed.find(({ model }) => nameOf(model) === name)
    return entry && { price: Struct.pick(entry, ofPrices), hasCharge: (entry.charge ?? modelSettings.charge) != null }
  }
  const [first, ...others] = listed.map(({ model, ...own }) => {
    const settings = { ...Struct.omit({ ...modelSettings, ...own }, ofModelCalls), tools }
    return {
      provide: Agent.priced(AiSdkModel.layer(stepping(model, narrowed, priceOf), settings), Struct.pick(own, ofPrices))
    }
  })
  return others.length === 0 ? first!.provide : Agent.fallback(ExecutionPlan.make(first!, ...others))
}
