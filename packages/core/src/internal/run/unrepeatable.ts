/**
 * Marks the effects of a child run that a retry of its caller must not repeat, whatever the caller's contract claims.
 */
import { keyOf, type Opening } from "../plan/node.ts"
import { hasActed } from "./effects.ts"
import type { EffectFact } from "./event.ts"
import type { CallFacts } from "./facts.ts"

/** Marks an effect of this call, or one that it has adopted, for the caller of its run. */
export const markedOnce =
  (opening: Opening, call: CallFacts) =>
  <E extends EffectFact>(effect: E): E => {
    const { key, keyedBy, ordinal } = effect
    const { contract } = call.spec
    const isOwn = contract.effect !== "none" && key === keyOf(opening, call.spec, ordinal)
    const repeat = isOwn ? contract.repeat : keyedBy === undefined ? undefined : "keyed"
    // a session gets new keys in each attempt of the handler that opens it
    const losesKey = repeat === "keyed" && opening.session !== undefined && key.startsWith(opening.keys)
    if (repeat === "never" || losesKey) return { ...effect, isOnce: true }
    const isFixed = isOwn && repeat === "keyed" && call.spec.idempotencyKey !== undefined
    return isFixed ? { ...effect, hasFixedKey: true } : effect
  }

/** Whether a retry of the caller would send the key of this effect to a service that remembers it. */
const keepsKey = ({ isOnce, keyedBy }: EffectFact): boolean => keyedBy !== undefined && isOnce !== true

/** Whether the service of this effect may answer its key with a write that is gone. */
export const isSpent = (effect: EffectFact): boolean => effect.state === "compensated" && keepsKey(effect)

/**
 * Whether this effect of a child run forbids a retry of its caller. After a failed undo, neither key is safe: the old one
 * may find a write that is gone, and a new one may make the write twice.
 */
export const forbidsRetry = (effect: EffectFact): boolean => {
  if (effect.isOnce === true) return hasActed(effect)
  if (effect.state === "compensationFailed") return keepsKey(effect)
  return isSpent(effect) && effect.hasFixedKey === true
}
