/**
 * Puts model requests into the limiters of `Agent.withLimits`: those of agents, and those that an application makes with
 * `LanguageModel` itself.
 */
import { type CallError, Tool } from "@toolscope/core"
import { attemptOf } from "@toolscope/core/internal/shared/aroundFiber"
import { warnOnce } from "@toolscope/core/internal/shared/mistakes"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Queue from "effect/Queue"
import * as Stream from "effect/Stream"
import { AiError, LanguageModel } from "../effectAi.ts"
import { admit, listLimitedUnits } from "../limits/admit.ts"
import { type Limiter, Limiters } from "../limits/limiter.ts"
import { causedBy } from "../limits/refusal.ts"
import { listQuotaUnits } from "../limits/reservation.ts"
import type { Request } from "../limits/spending.ts"
import { withWholeUsage } from "../provider/response/dialects.ts"
import { IsPaid } from "../provider/isPaid.ts"
import type { Usage } from "../provider/response/usage.ts"
import { type BilledPart, type Price, Receipt } from "./cost/bill.ts"
import { payLimits } from "./cost/pay.ts"
import { Payment } from "./cost/payment.ts"
import { priceWithoutAgent } from "./cost/price.ts"
import { failUnpriced, findUnpriced, mostOf, needsEstimate, sampleCost } from "./cost/reserve.ts"

/** The request of a model, as far as it is known before its attempt begins. */
export interface PlannedRequest {
  readonly price: Price
  /** Absent if the prompt may still change. */
  readonly estimate: (() => Usage) | undefined
  /** For a model that `beforeTurn` has chosen: its price without that of the agent. */
  readonly chosen?: Price | undefined
}

const noInput = (): Usage => ({ inputTokens: 0, outputTokens: 0 })

const admitModel = <A, E, R>(
  limiters: ReadonlyArray<Limiter>,
  { chosen, estimate, price }: PlannedRequest,
  reach: Effect.Effect<A, E, R>,
  attempt?: object
): Effect.Effect<A, E | CallError.NotReached, R> => {
  const [limited, ofQuotas] = [listLimitedUnits(limiters), listQuotaUnits(limiters)]
  const unpriced = findUnpriced(limited, price)
  if (unpriced !== undefined) return failUnpriced(limiters, unpriced)
  const inherited = chosen && findUnpriced(ofQuotas, chosen)
  if (inherited !== undefined) return failUnpriced(limiters, inherited, "the model of beforeTurn")
  // a model that is free in a unit still answers when tools have spent it
  const units = limited.filter((unit) => sampleCost(price, unit) !== 0)
  const admitWith = (ahead: Request["ahead"]) =>
    admit({ kind: "model", ceiling: price.ceiling, units, attempt, ahead }, reach)
  const reservesLater = estimate === undefined && needsEstimate(limiters, price)
  if (ofQuotas.length === 0 || reservesLater) return admitWith(undefined)
  return Effect.flatMap(mostOf(limiters, price, estimate ?? noInput), admitWith)
}

/** Guards the tool with which an agent calls its model. */
export const behindLimiters = (
  services: Context.Context<never>,
  planned: PlannedRequest,
  model: Tool.Any
): Tool.Any => {
  const limiters = Context.get(services, Limiters)
  return limiters.length === 0 ? model : Tool.guarded(model, (reach) => admitModel(limiters, planned, reach))
}

const toAiError = ({ why }: CallError.NotReached): AiError.AiError =>
  AiError.make({ module: "Agent", method: "withLimits", reason: new AiError.UnknownError({ description: why }) })

/** `ask` passes every part that it receives to `note`. */
const counted = <A, R>(
  { prompt }: LanguageModel.ProviderOptions,
  ask: (note: (parts: ReadonlyArray<BilledPart>) => Effect.Effect<void>) => Effect.Effect<A, AiError.AiError, R>
): Effect.Effect<A, AiError.AiError, R> =>
  Effect.withFiber((fiber) => {
    const price = priceWithoutAgent(fiber.context)
    const attempt = attemptOf(fiber)
    const receipt = new Receipt(prompt, {})
    const note = (parts: ReadonlyArray<BilledPart>): Effect.Effect<void> =>
      Effect.sync(() => parts.forEach((part) => receipt.note(part)))
    const asked = Effect.updateContext(ask(note), (services: Context.Context<R>) =>
      Context.add(withWholeUsage(services), IsPaid, true)
    )
    const paid = new Payment(price, receipt, attempt).around(asked, (bill) => payLimits(bill, attempt), Effect.fail)
    const admitted = admitModel(fiber.getRef(Limiters), { price, estimate: () => receipt.estimate() }, paid, attempt)
    return Effect.catchTag(admitted, "NotReached", (reason) => Effect.fail(causedBy(toAiError(reason), reason)))
  })

const transformer: LanguageModel.ProviderTransformer = {
  generateText: (request, options) =>
    IsPaid.use((isPaid) => (isPaid ? request : counted(options, (note) => Effect.tap(request, note)))),
  streamText: (request, options) => {
    // reads ahead, because a reader that asks a model about one part would wait for its own permit
    const buffered: typeof request = Stream.callback((queue) =>
      counted(options, (note) =>
        Stream.runForEachArray(request, (parts) => Effect.andThen(note(parts), Queue.offerAll(queue, parts)))
      ).pipe(Queue.into(queue))
    )
    return Stream.unwrap(IsPaid.useSync((isPaid) => (isPaid ? request : buffered)))
  }
}

export const countingDirectCalls = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> => {
  // effect 4.2.0 has no transformers, and a bundler refuses the plain name of a missing export
  const { CurrentProviderTransformer: Key, layerProviderTransformer } = { ...LanguageModel } as Partial<
    typeof LanguageModel
  >
  if (Key === undefined || layerProviderTransformer === undefined) {
    warnOnce(
      "Agent.withLimits cannot count direct calls of LanguageModel with this version of effect: update it to 4.2.2"
    )
    return effect
  }
  const built = Effect.scoped(Layer.build(layerProviderTransformer(transformer)))
  return Effect.flatMap(built, (services) => Effect.provideService(effect, Key, Context.get(services, Key)))
}
