/**
 * The refusal of a quota, as a chat stores it.
 *
 * - **A refusal is data.** That of a model request is a `NotReached` with the field `quota`, which the log keeps. Nothing recognises it by its words.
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

export interface Refusal {
  readonly quota: string
  readonly why: string
}

export const describeShortage = ({ id, limit, needed, reserved, unit, used }: Omit<Shortage, "_tag">): string => {
  const spent = `the quota ${JSON.stringify(id)} cannot pay for the next call: ${used} of ${limit} ${unit} spent`
  const isUnexplained = needed > 0 && used < limit
  const ofCall = isUnexplained ? `. The call must reserve ${needed}, which is the most that it is expected to cost` : ""
  if (reserved === undefined) return spent + ofCall
  const held = `${reserved} reserved by calls that are running or have lost their process`
  return `${spent}, and ${held}${ofCall}. If no call is running, that reservation stays: raise the limit by ${reserved}, or use a new id`
}

export const whyReserved = "running calls have reserved the rest of the usage limit"

export const refusalOf = ({ id, reserved }: Shortage): Refusal => ({
  quota: id,
  why: reserved === undefined ? "the usage limit has been reached" : whyReserved
})

export const notReached = ({ quota, why }: Refusal): CallError.NotReached =>
  Object.assign(new CallError.NotReached({ why }), { quota })

/** The id is not enumerable, because a tool may pass this end on to a model, which reads its fields. */
export const withQuota = <End extends object>(end: End, { quota }: Refusal): End =>
  Object.defineProperty(end, "quota", { value: quota })

/** A direct call of `LanguageModel` can fail only with an `AiError`, which has no field for the refusal. */
const causes = new WeakMap<object, CallError.NotReached>()

export const causedBy = <E extends object>(error: E, reason: CallError.NotReached): E => {
  causes.set(error, reason)
  return error
}

/** Finds the refusal in the error of a call, of an agent, or of a direct call of `LanguageModel`. */
export const refusalIn = (error: unknown): Refusal | undefined => {
  const reason = Predicate.hasProperty(error, "reason") ? (causes.get(error) ?? error.reason) : undefined
  if (!Predicate.isTagged(reason, "NotReached") && !Predicate.isTagged(reason, "BudgetExceeded")) return undefined
  const { quota, why } = reason as Partial<Refusal>
  return quota === undefined ? undefined : { quota, why: why! }
}
