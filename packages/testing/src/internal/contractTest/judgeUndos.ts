/**
 * Judges the undo: of an effect that happened, of one that did not, and of one that arrives after its undo.
 *
 * A run's `before` and `after` are snapshots of the user's world. A contradiction says what the contract `declared`,
 * what was `seen`, and what the user has `todo`.
 */
import type { DirectUndoCall, Evidence, UndoneRun } from "./evidence.ts"
import { didChange } from "./judgeEffects.ts"
import { type Contradiction, judgeEach, type Judgement, notTried } from "./judgement.ts"
import { describeChange, describeStop } from "./wording.ts"

const declared = "compensate"

/** Why an undo failed, if it did. */
const undoErrorOf = ({ result }: UndoneRun): string | undefined => {
  const effect = result.call.effects.find(({ state }) => state === "compensationFailed")
  return effect === undefined ? undefined : (effect.error ?? "without a reason")
}

const describeOccasion = (undone: UndoneRun & { readonly tag?: string }): string =>
  undone.tag !== undefined
    ? `after ${undone.tag}`
    : undone.result.moment === undefined
      ? "after a success"
      : describeStop(undone.result.moment)

export const undo = ({ undone, undoneFailures, undoneTwice }: Evidence): Judgement => {
  const candidates = [...undone, ...undoneFailures.filter(({ acted }) => acted)].filter(
    ({ result }) => !result.call.leftBehind
  )
  if (!candidates.some(({ result }) => result.call.effects.length > 0)) {
    return notTried("there was nothing to undo: pass params with which the tool changes something")
  }
  if (undoneTwice !== undefined && didChange(undoneTwice) && !candidates.some(didChange))
    return judgeEach([undoneTwice], ({ after, before }) => ({
      declared,
      seen: `its undo ran a second time, as it may after a crash, and ${describeChange(before, after)}`,
      todo: "make compensate remember its key, or send that key to the service"
    }))
  return judgeEach(candidates, (run): Contradiction | undefined => {
    if (!didChange(run)) return undefined
    const error = undoErrorOf(run)
    return {
      declared,
      seen: `${describeOccasion(run)}, its undo ${error === undefined ? "succeeded" : `failed (${error})`}, but ${describeChange(run.before, run.after)}`,
      todo: "remove compensate, or make it find the change by its key and undo it"
    }
  })
}

const findUndoCallFault = (when: string, { after, before, error }: DirectUndoCall): Contradiction | undefined => {
  const seen =
    error !== undefined
      ? `its undo failed: ${error}`
      : didChange({ before, after })
        ? `its undo had an effect: ${describeChange(before, after)}`
        : undefined
  return seen === undefined
    ? undefined
    : {
        declared,
        seen: `${when}, ${seen}`,
        todo: "make compensate succeed without doing anything if it does not find its key"
      }
}

export const undoOfNothing = ({ undoOfNothing, undone, undoneFailures }: Evidence): Judgement => {
  const direct = undoOfNothing === undefined ? [] : [{ when: "for a key that was never used", called: undoOfNothing }]
  const runs = [
    // it failed although there was nothing to undo
    ...undone.filter((run) => undoErrorOf(run) !== undefined && !didChange(run)),
    ...undoneFailures.filter(({ acted }) => !acted)
  ].map((run) => ({
    when: describeOccasion(run),
    called: { before: run.before, after: run.after, error: undoErrorOf(run) }
  }))
  const candidates = [...direct, ...runs]
  return candidates.length === 0
    ? notTried(
        "each commit has its own undo: add an error to failures that ends the commit in doubt before anything changes"
      )
    : judgeEach(candidates, ({ called: observation, when }) => findUndoCallFault(when, observation))
}

export const undoFirst = ({ runsAfterUndo }: Evidence): Judgement =>
  judgeEach(runsAfterUndo, (observation) =>
    didChange(observation)
      ? {
          declared: "world.refusesAfterUndo",
          seen: `after an undo of ${observation.undone === "nothing" ? "nothing" : "its change"}, a call with the same key arrived, and ${describeChange(observation.before, observation.after)}`,
          todo: "make the undo store its key so that later changes are refused, or remove refusesAfterUndo"
        }
      : undefined
  )

/** The result of a second undo. One that only fails is no fault: it passes to a person. */
export const describeSecondUndo = ({ undoneTwice }: Evidence): ReadonlyArray<string> => {
  if (undoneTwice === undefined) return []
  const fault = findUndoCallFault("if it is undone twice", undoneTwice)
  return [fault === undefined ? "a second undo of the same key is harmless" : fault.seen]
}
