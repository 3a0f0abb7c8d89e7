/**
 * Marks the effects of a child run that a retry of its caller must not repeat, whatever the caller's contract claims.
 */
import { idempotencyKeyOf, type Opening } from "../plan/node.ts"
import { mayBeInEffect } from "./effects.ts"
import type { EffectFact } from "./event.ts"
import type { CallFacts } from "./facts.ts"

/** Marks an effect of this call, or one that it has adopted, for the caller of its run. */
export const markUnrepeatable =
  (opening: Opening, call: CallFacts) =>
  <E extends EffectFact>(effect: E): E => {
    const { key, keyedBy, ordinal } = effect
    const { contract } = call.spec
    const isOwnEffect = contract.effect !== "none" && key === idempotencyKeyOf(opening, call.spec, ordinal)
    const repeatPolicy = isOwnEffect ? contract.repeat : keyedBy === undefined ? undefined : "keyed"
    // A session gets new keys in each attempt of the handler that opens it, so a retry would send this write under
    // another key.
    const retryChangesKey = repeatPolicy === "keyed" && opening.session !== undefined && key.startsWith(opening.keys)
    if (repeatPolicy === "never" || retryChangesKey) return { ...effect, isOnce: true }
    const hasExplicitKey = isOwnEffect && repeatPolicy === "keyed" && call.spec.idempotencyKey !== undefined
    return hasExplicitKey ? { ...effect, hasFixedKey: true } : effect
  }

/** Whether a retry of the caller would send the key of this effect to a service that remembers it. */
const retryKeepsKey = ({ isOnce, keyedBy }: EffectFact): boolean => keyedBy !== undefined && isOnce !== true

/** Whether the service of this effect may answer its key with a write that is gone. */
export const isKeySpent = (effect: EffectFact): boolean => effect.state === "compensated" && retryKeepsKey(effect)

/**
 * Whether this effect of a child run forbids a retry of its caller. After a failed undo, neither key is safe: the old one
 * may find a write that is gone, and a new one may make the write twice.
 */
export const forbidsRetry = (effect: EffectFact): boolean => {
  if (effect.isOnce === true) return mayBeInEffect(effect)
  if (effect.state === "compensationFailed") return retryKeepsKey(effect)
  return isKeySpent(effect) && effect.hasFixedKey === true
}
