/**
 * The effects of a call, as recorded in the log. `AdoptedEffects` owns the effects that a call inherits from its child runs.
 * Only `CallFacts` changes them.
 *
 * - **One effect per key.** A later attempt repeats the call's child runs with the same keys, so its effects may
 *   replace the earlier ones.
 * - **Undone effects stay listed.** A later attempt may replace an undone effect. If we then learn that the new
 *   effect never happened, we list the undone one again.
 * - **Committed stays committed.** A repetition that fails or ends in doubt does not weaken a committed effect.
 *
 * A **repetition** is the same effect, made again by a later attempt. An undone effect has the state `compensated`. An
 * effect's `order` identifies it in its session, while its `ordinal` only numbers the commits of one attempt.
 */
import type { Acted } from "../decision/decision.ts"
import { firstOrdinal, isAtOrInside } from "../plan/node.ts"
import type { EffectFact, EffectState, Fate } from "./event.ts"

/** An effect, with all that its call has learned about it. */
export interface KnownEffect extends EffectFact {
  /** The state before the latest repetition. */
  readonly before: EffectState
  /** Whether the current state was written to the journal. */
  readonly isTold: boolean
  /** The order of the effect that this one repeats. Undos follow it until the repetition has run. */
  readonly orderBefore?: number
  /** Whether this call has begun to undo it. */
  readonly isUndoing?: boolean
  /** Whether a probe has confirmed it, which supplies no value. */
  readonly isProbed?: boolean
  /** Whether a probe has looked for its latest request, and found nothing. */
  readonly isUnseen?: boolean
  /** The number of the attempt that was making this effect when its process ended. Absent if a probe found nothing. */
  readonly cutOffIn?: number
}

/**
 * Whether the tool answered with an error that does not say if the write happened. People and models are told the same
 * about both fates. Only the rule against duplicates tells them apart.
 */
export const isUnexplained = (fate: Fate | undefined): boolean => fate === "unexplained" || fate === "unclear"

/** May this effect have happened, and not have been undone? */
export const mayBeInEffect = ({ state }: EffectFact): boolean => state !== "absent" && state !== "compensated"

/** Keeps a committed effect committed when its repetition ends in doubt ("Committed stays committed"). */
export const stateAfterRepetition = ({ before }: KnownEffect, state: KnownEffect["state"]): KnownEffect["state"] =>
  before === "committed" && state === "unknown" ? before : state

/**
 * Sums up the effects of a call for the policies: `"no"` if none may remain, `"undoable"` if one can be undone, even
 * beside one that cannot, and otherwise `"stuck"`. Nothing counts as undoable while the call may still act.
 */
export const summarizeEffects = (
  effects: ReadonlyArray<EffectFact>,
  canUndo: (effect: EffectFact) => boolean,
  mayStillAct: boolean
): Acted => {
  let acted: Acted = "no"
  for (const effect of effects) {
    if (!mayBeInEffect(effect)) continue
    if (!mayStillAct && effect.state !== "compensationFailed" && canUndo(effect)) return "undoable"
    acted = "stuck"
  }
  return acted
}

/**
 * Adds the one effect of a tool that may act as soon as it starts, and merges it with that of an earlier attempt. An
 * earlier commit stays committed ("Committed stays committed").
 */
export const withEffectAtStart = (ownEffects: ReadonlyArray<KnownEffect>, effect: EffectFact): Array<KnownEffect> => {
  const earlierEffect = ownEffects.find(({ ordinal }) => ordinal === firstOrdinal)
  const before = earlierEffect?.state ?? "absent"
  const state = before === "committed" || effect.state === "absent" ? before : effect.state
  // an undo still needs the value of an attempt that answered after its timeout
  const hasValue = effect.hasValue || earlierEffect?.hasValue === true
  return [
    { ...earlierEffect, ...effect, hasValue, before, state, isTold: false },
    ...ownEffects.slice(earlierEffect === undefined ? 0 : 1)
  ]
}

/** Marks an effect that its child run may still undo after reporting it, because a stopped call has not ended in time. */
export const asUndoneLate = <E extends EffectFact>(effect: E): E => ({ ...effect, isUndoneLate: true })

/** We index the effects, because a handler may start 100,000 child runs, and one child run may have 100,000 effects. */
export class AdoptedEffects {
  private readonly byKey = new Map<string, KnownEffect>()
  private readonly byOrder = new Map<number, KnownEffect>()
  private readonly effectsInDoubt = new Set<KnownEffect>()
  /** The undone effects that a repetition has replaced, by key ("Undone effects stay listed"). */
  private readonly replacedUndoneEffects = new Map<string, KnownEffect>()

  get list(): ReadonlyArray<KnownEffect> {
    return [...this.byKey.values()]
  }

  get hasDoubts(): boolean {
    return this.effectsInDoubt.size > 0
  }

  getByOrder(order: number): KnownEffect | undefined {
    return this.byOrder.get(order)
  }

  getByKey(key: string): KnownEffect | undefined {
    return this.byKey.get(key)
  }

  /** Adds an effect, replacing any effect with the same key ("One effect per key"). */
  set(effect: KnownEffect): void {
    const existing = this.byKey.get(effect.key)
    if (existing?.state === "compensated") this.replacedUndoneEffects.set(existing.key, existing)
    if (existing !== undefined) this.unindex(existing)
    this.byKey.set(effect.key, effect)
    this.byOrder.set(effect.order, effect)
    if (effect.state === "unknown") this.effectsInDoubt.add(effect)
  }

  /** Adds the effects of a child run. Pass `place` if that run was recovered from the log. */
  add(effects: ReadonlyArray<EffectFact>, place: string | undefined): void {
    const dropped = place === undefined ? [] : this.dropDoubts(place)
    for (const effect of effects) {
      const existing = this.byKey.get(effect.key)
      if (effect.state !== "absent" && (existing === undefined || shouldReplace(effect, existing)))
        this.set({ before: "absent", isTold: false, ...effect, isUndoing: false })
    }
    for (const { key } of dropped)
      if (this.replacedUndoneEffects.has(key) && !this.byKey.has(key)) this.set(this.replacedUndoneEffects.get(key)!)
  }

  /** Removes the in-doubt effects of the run at `place`, which may since have found that they never happened. */
  private dropDoubts(place: string): ReadonlyArray<KnownEffect> {
    const dropped = [...this.effectsInDoubt].filter(
      ({ isUndoing, origin = "" }) => isUndoing !== true && isAtOrInside(origin, place)
    )
    for (const effect of dropped) {
      this.byKey.delete(effect.key)
      this.unindex(effect)
    }
    return dropped
  }

  private unindex(effect: KnownEffect): void {
    this.byOrder.delete(effect.order)
    this.effectsInDoubt.delete(effect)
  }
}

/** Whether an effect that a child run reports replaces the one that is listed under its key. */
const shouldReplace = (effect: EffectFact, existing: KnownEffect): boolean => {
  const isSameEffect =
    existing.order === effect.order || (existing.origin !== undefined && existing.origin === effect.origin)
  // A child run never learns that its caller undoes an effect, so its report must not overwrite the state of that undo.
  if (isSameEffect)
    return existing.isUndoing !== true && existing.state !== "compensated" && existing.state !== "compensationFailed"
  return !mayBeInEffect(existing) || effect.state === "committed" || alsoUndoesEarlier(effect, existing)
}

/**
 * Whether undoing a repetition has also undone the earlier effect. Only a keyed tool promises that. Another tool may
 * have made a second write, or its undo may have restored the state that the earlier effect left.
 */
const alsoUndoesEarlier = ({ keyedBy, order, state }: EffectFact, existing: EffectFact): boolean =>
  state === "compensated" && keyedBy !== undefined && keyedBy === existing.keyedBy && order > existing.order
