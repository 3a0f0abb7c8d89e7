/**
 * The refusal of a quota, as a chat stores it.
 *
 * - **A refusal is data.** The refusal of a model request is a `NotReached` with the field `quota`, which the log keeps.
 *   Nothing recognises it by its words.
 * - **The words name no quota**, because models and browsers read them.
 */
import { CallError } from "@toolscope/core"
import * as Predicate from "effect/Predicate"

/** Why a quota cannot pay. */
export interface Shortage {
  readonly _tag: "Shortage"
  readonly id: string
  readonly unit: string
  readonly limit: number
  readonly used: number
  /** The amount that the call must reserve. */
  readonly needed: number
  /** Present if the call would fit but for this amount, which other calls hold. */
  readonly reserved?: number
}

export interface QuotaRefusal {
  readonly quota: string
  readonly why: string
}

export const describeShortage = ({ id, limit, needed, reserved, unit, used }: Omit<Shortage, "_tag">): string => {
  const spentText = `the quota ${JSON.stringify(id)} cannot pay for the next call: ${used} of ${limit} ${unit} spent`
  // If the quota is not fully spent, the reader needs the size of the reservation to see why the call does not fit.
  const needsExplanation = needed > 0 && used < limit
  const reservationText = needsExplanation
    ? `. The call must reserve ${needed}, which is the most that it is expected to cost`
    : ""
  if (reserved === undefined) return spentText + reservationText
  const reservedText = `${reserved} reserved by calls that are running or have lost their process`
  return `${spentText}, and ${reservedText}${reservationText}. If no call is running, that reservation stays: raise the limit by ${reserved}, or use a new id`
}

export const reservedQuotaMessage = "running calls have reserved the rest of the usage limit"

export const toQuotaRefusal = ({ id, reserved }: Shortage): QuotaRefusal => ({
  quota: id,
  why: reserved === undefined ? "the usage limit has been reached" : reservedQuotaMessage
})

export const toNotReachedReason = ({ quota, why }: QuotaRefusal): CallError.NotReached =>
  Object.assign(new CallError.NotReached({ why }), { quota })

/**
 * Adds the quota's id to the way in which an agent has ended. The field is not enumerable, because a tool may pass that
 * value on to a model, which reads its fields.
 */
export const withQuotaId = <End extends object>(end: End, { quota }: QuotaRefusal): End =>
  Object.defineProperty(end, "quota", { value: quota })

/** A direct call of `LanguageModel` can fail only with an `AiError`, which has no field for the refusal. */
const refusalsByError = new WeakMap<object, CallError.NotReached>()

export const attachRefusal = <E extends object>(error: E, reason: CallError.NotReached): E => {
  refusalsByError.set(error, reason)
  return error
}

/** Finds the refusal in the error of a call, of an agent, or of a direct call of `LanguageModel`. */
export const findQuotaRefusal = (error: unknown): QuotaRefusal | undefined => {
  const reason = Predicate.hasProperty(error, "reason") ? (refusalsByError.get(error) ?? error.reason) : undefined
  if (!Predicate.isTagged(reason, "NotReached") && !Predicate.isTagged(reason, "BudgetExceeded")) return undefined
  const { quota, why } = reason as Partial<QuotaRefusal>
  return quota === undefined ? undefined : { quota, why: why! }
}
