/**
 * Marks the effects of a child run that a retry of its caller must not repeat, whatever the caller's contract claims.
 */
import { keyOf, type Opening } from "../plan/node.ts"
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
