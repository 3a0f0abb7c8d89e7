/**
 * Puts model requests into the limiters of `Agent.withLimits`: those of agents, and those that an application makes with
 * `LanguageModel` itself.
 */
import { type CallError, Tool } from "@toolscope/core"
import { attemptOf } from "@toolscope/core/internal/shared/aroundFiber"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Queue from "effect/Queue"
import * as Stream from "effect/Stream"
import { AiError, LanguageModel } from "../effectAi.ts"
import { admitRequest, listLimitedUnits } from "../limits/admit.ts"
import { type Limiter, Limiters } from "../limits/limiter.ts"
import { attachRefusal } from "../limits/refusal.ts"
import { listQuotaUnits } from "../limits/reservation.ts"
import type { Request } from "../limits/spending.ts"
import { withRepairedUsage } from "../provider/response/dialects.ts"
import { IsCostCounted } from "../provider/isCostCounted.ts"
import type { Usage } from "../provider/response/usage.ts"
import { type BilledPart, type Price, Receipt } from "./cost/bill.ts"
import { payBillToLimiters } from "./cost/pay.ts"
import { Payment } from "./cost/payment.ts"
import { priceWithoutAgent } from "./cost/price.ts"
import { failUnpriced, findUnpricedUnit, computeReservation, needsEstimate, sampleCost } from "./cost/reserve.ts"

/** The facts about a model request that are known before its attempt begins: enough to reserve its cost. */
export interface PlannedRequest {
  readonly price: Price
  /** Absent if the prompt may still change. */
  readonly estimate: (() => Usage) | undefined
  /** For a model that `beforeTurn` has chosen: its price without that of the agent. */
  readonly chosen?: Price | undefined
}

const zeroUsage = (): Usage => ({ inputTokens: 0, outputTokens: 0 })

/** Runs `sendRequest` once the limiters admit it. `attempt` is that of a tool that asks the model directly. */
const admitModel = <A, E, R>(
  limiters: ReadonlyArray<Limiter>,
  { chosen: chosenModelPrice, estimate, price }: PlannedRequest,
  sendRequest: Effect.Effect<A, E, R>,
  attempt?: object
): Effect.Effect<A, E | CallError.NotReached, R> => {
  const limitedUnits = listLimitedUnits(limiters)
  const quotaUnits = listQuotaUnits(limiters)
  const unpricedUnit = findUnpricedUnit(limitedUnits, price)
  if (unpricedUnit !== undefined) return failUnpriced(limiters, unpricedUnit)
  const unpricedUnitOfChosenModel = chosenModelPrice && findUnpricedUnit(quotaUnits, chosenModelPrice)
  if (unpricedUnitOfChosenModel !== undefined)
    return failUnpriced(limiters, unpricedUnitOfChosenModel, "the model of beforeTurn")
  // Ignore the units in which the model is free, so that it still answers when tools have spent them.
  const units = limitedUnits.filter((unit) => sampleCost(price, unit) !== 0)
  const admitWith = (amountsToReserve: Request["amountsToReserve"]) =>
    admitRequest({ kind: "model", ceiling: price.ceiling, units, attempt, amountsToReserve }, sendRequest)
  // If the amount depends on a prompt that may still change, the request's `Payment` reserves it later.
  const reservesLater = estimate === undefined && needsEstimate(limiters, price)
  if (quotaUnits.length === 0 || reservesLater) return admitWith(/* amountsToReserve */ undefined)
  return Effect.flatMap(computeReservation(limiters, price, estimate ?? zeroUsage), admitWith)
}

/** Guards the tool with which an agent calls its model. */
export const guardWithLimiters = (
  services: Context.Context<never>,
  planned: PlannedRequest,
  model: Tool.Any
): Tool.Any => {
  const limiters = Context.get(services, Limiters)
  return limiters.length === 0
    ? model
    : Tool.guarded(model, (sendRequest) => admitModel(limiters, planned, sendRequest))
}

const toAiError = ({ why }: CallError.NotReached): AiError.AiError =>
  AiError.make({ module: "Agent", method: "withLimits", reason: new AiError.UnknownError({ description: why }) })

/** Admits and charges a direct call of `LanguageModel`. `ask` must pass every response part to `recordParts`. */
const meterDirectCall = <A, R>(
  { prompt }: LanguageModel.ProviderOptions,
  ask: (recordParts: (parts: ReadonlyArray<BilledPart>) => Effect.Effect<void>) => Effect.Effect<A, AiError.AiError, R>
): Effect.Effect<A, AiError.AiError, R> =>
  Effect.withFiber((fiber) => {
    const price = priceWithoutAgent(fiber.context)
    const attempt = attemptOf(fiber)
    const receipt = new Receipt(prompt, {})
    const recordParts = (parts: ReadonlyArray<BilledPart>): Effect.Effect<void> =>
      Effect.sync(() => parts.forEach((part) => receipt.recordPart(part)))
    const markedRequest = Effect.updateContext(ask(recordParts), (services: Context.Context<R>) =>
      Context.add(withRepairedUsage(services), IsCostCounted, true)
    )
    const paidRequest = new Payment(price, receipt, attempt).run(
      markedRequest,
      (bill) => payBillToLimiters(bill, attempt),
      Effect.fail
    )
    const admittedRequest = admitModel(
      fiber.getRef(Limiters),
      { price, estimate: () => receipt.estimate() },
      paidRequest,
      attempt
    )
    return Effect.catchTag(admittedRequest, "NotReached", (reason) =>
      Effect.fail(attachRefusal(toAiError(reason), reason))
    )
  })

const transformer: LanguageModel.ProviderTransformer = {
  // `IsCostCounted` is true inside a request that is already being charged, such as an agent's.
  generateText: (request, options) =>
    IsCostCounted.use((isCostCounted) =>
      isCostCounted ? request : meterDirectCall(options, (recordParts) => Effect.tap(request, recordParts))
    ),
  streamText: (request, options) => {
    // Buffer the stream. Otherwise a reader that asks a model about one part would wait for the permit that this
    // request holds.
    const buffered: typeof request = Stream.callback((queue) =>
      meterDirectCall(options, (recordParts) =>
        Stream.runForEachArray(request, (parts) => Effect.andThen(recordParts(parts), Queue.offerAll(queue, parts)))
      ).pipe(Queue.into(queue))
    )
    return Stream.unwrap(IsCostCounted.useSync((isCostCounted) => (isCostCounted ? request : buffered)))
  }
}

export const meterDirectModelCalls = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> => {
  const key = LanguageModel.CurrentProviderTransformer
  const buildTransformer = Effect.scoped(Layer.build(LanguageModel.layerProviderTransformer(transformer)))
  return Effect.flatMap(buildTransformer, (services) => Effect.provideService(effect, key, Context.get(services, key)))
}
