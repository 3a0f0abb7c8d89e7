/**
 * The words in which a model reads a result. A job may pass them to a stored call, so they are a stored format.
 *
 * 0.6 reworded some results of 0.5, and no log says which of the two has written it. So each such phrase keeps both
 * versions. The same holds for an application's own `CommandFailed`, which only 0.11 has worded as that of `Shell`,
 * and for the output of a command inside a composite tool, which 0.11 did not show. An agent's answer also stores a version for that.
 * `job/replay/divergenceRetries.ts` finds out which one a session needs. Add no phrase here: a new rewording gets a
 * version (see `rules.ts` of the agent).
 */
import * as Context from "effect/Context"

/** Picks one version of a phrase. Pass `current` again for a release that agrees with it. `inRelease011` defaults to `current`. */
export type Words = <A>(current: A, inRelease05: A, inRelease011?: A) => A

export const currentWording: Words = (current) => current

/** The wording that the running job uses: today's, unless its log needs that of release 0.5. */
export const Words: Context.Reference<Words> = Context.Reference<Words>("@toolscope/core/Words", {
  defaultValue: () => currentWording
})

/** The report of a call carries its words, because public functions such as `Judgement.linesInside` get nothing else. */
const wordsKey: unique symbol = Symbol.for("@toolscope/core/words")

export const withWording = <C extends object>(call: C, words: Words): C =>
  words === currentWording ? call : { ...call, [wordsKey]: words }

export const wordingOfCall = (call: object): Words =>
  (call as { readonly [wordsKey]?: Words })[wordsKey] ?? currentWording
