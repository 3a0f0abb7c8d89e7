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
    return repeat === "never" || losesKey ? { ...effect, isOnce: true } : effect
  }

/** Whether a retry of the caller would send the key of this effect to a service that remembers it. */
const keepsKey = ({ isOnce, keyedBy }: EffectFact): boolean => keyedBy !== undefined && isOnce !== true

/** Marks an effect of a run whose atomic scope was discarded. */
export const markedSpent = <E extends EffectFact>(effect: E): E =>
  keepsKey(effect) ? { ...effect, isSpent: true } : effect

/**
 * Whether this effect of a child run forbids a retry of its caller. The service of a keyed change that was undone may
 * answer the retry with the old success and change nothing. Only a handler with a contract of its own may rely on a
 * service that forgets the key, and only for the undos of a plan.
 */
export const forbidsRetry = (effect: EffectFact, isComposite: boolean): boolean => {
  if (effect.isOnce === true) return hasActed(effect)
  const isUndone = effect.state === "compensated" || effect.state === "compensationFailed"
  return isUndone && keepsKey(effect) && (isComposite || effect.isSpent === true)
}
