/**
 * Judges the undo: of an effect that happened, of one that did not, and of one that arrives after its undo.
 */
import type { Called, Evidence, Undone } from "./evidence.ts"
import { didChange } from "./judgeEffects.ts"
import { type Contradiction, firstOf, type Judgement, notTried } from "./judgement.ts"
import { changed, where } from "./words.ts"

const declared = "compensate"

/** Why an undo failed, if it did. */
const failureOf = ({ played }: Undone): string | undefined => {
  const effect = played.call.effects.find(({ state }) => state === "compensationFailed")
  return effect === undefined ? undefined : (effect.error ?? "without a reason")
}

const begin = (undone: Undone & { readonly tag?: string }): string =>
  undone.tag !== undefined
    ? `after ${undone.tag}`
    : undone.played.moment === undefined
      ? "after a success"
      : where(undone.played.moment)

export const undo = ({ undone, undoneFailures, undoneTwice }: Evidence): Judgement => {
  const tried = [...undone, ...undoneFailures.filter(({ acted }) => acted)].filter(
    ({ played }) => !played.call.leftBehind
  )
  if (!tried.some(({ played }) => played.call.effects.length > 0)) {
    return notTried("there was nothing to undo: pass params with which the tool changes something")
  }
  if (undoneTwice !== undefined && didChange(undoneTwice) && !tried.some(didChange))
    return firstOf([undoneTwice], ({ after, before }) => ({
      declared,
      seen: `its undo ran a second time, as it may after a crash, and ${changed(before, after)}`,
      todo: "make compensate remember its key, or send that key to the service"
    }))
  return firstOf(tried, (run): Contradiction | undefined => {
    if (!didChange(run)) return undefined
    const error = failureOf(run)
    return {
      declared,
      seen: `${begin(run)}, its undo ${error === undefined ? "succeeded" : `failed (${error})`}, but ${changed(run.before, run.after)}`,
      todo: "remove compensate, or make it find the change by its key and undo it"
    }
  })
}

const wrongCall = (when: string, { after, before, error }: Called): Contradiction | undefined => {
  const seen =
    error !== undefined
      ? `its undo failed: ${error}`
      : didChange({ before, after })
        ? `its undo had an effect: ${changed(before, after)}`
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
    ...undone.filter((run) => failureOf(run) !== undefined && !didChange(run)),
    ...undoneFailures.filter(({ acted }) => !acted)
  ].map((run) => ({ when: begin(run), called: { before: run.before, after: run.after, error: failureOf(run) } }))
  const tried = [...direct, ...runs]
  return tried.length === 0
    ? notTried(
        "each commit has its own undo: add an error to failures that ends the commit in doubt before anything changes"
      )
    : firstOf(tried, ({ called, when }) => wrongCall(when, called))
}

export const undoFirst = ({ cameLate }: Evidence): Judgement =>
  firstOf(cameLate, (called) =>
    didChange(called)
      ? {
          declared: "world.refusesAfterUndo",
          seen: `after an undo of ${called.undone === "nothing" ? "nothing" : "its change"}, a call with the same key arrived, and ${changed(called.before, called.after)}`,
          todo: "make the undo store its key so that later changes are refused, or remove refusesAfterUndo"
        }
      : undefined
  )

/** The result of a second undo. One that only fails is no fault: it passes to a person. */
export const noteOf = ({ undoneTwice }: Evidence): ReadonlyArray<string> => {
  if (undoneTwice === undefined) return []
  const wrong = wrongCall("if it is undone twice", undoneTwice)
  return [wrong === undefined ? "a second undo of the same key is harmless" : wrong.seen]
}
