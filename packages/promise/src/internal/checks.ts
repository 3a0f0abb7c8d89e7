/**
 * Checks of the core, for adapters and forms that take input before a run sees it.
 */
import type { Duration, Json, Question } from "@toolscope/core/Format"
import * as PlanDocument from "@toolscope/core/PlanDocument"
import * as CoreQuestion from "@toolscope/core/Question"

/**
 * Checks an answer to an approval without its tool. Returns what is wrong if the answer has a field that only looks like an edit, or if the
 * question's JSON Schema refuses its `params`. Returns `undefined` otherwise, and for every other kind of question.
 *
 * @category For adapters
 * @since 0.2.0
 */
export const checkAnswer = (question: Question, answer: unknown): string | undefined =>
  CoreQuestion.checkAnswer(question, answer)?.message

/**
 * Replaces each value that a JSON Schema marks as `writeOnly` by `"<redacted>"`. Use it if you apply an approver's edit yourself, before a model
 * reads the edit.
 *
 * @category For adapters
 * @since 0.2.0
 */
export const maskSecrets = (jsonSchema: object, value: Json): Json => CoreQuestion.maskSecrets(jsonSchema, value)

/**
 * Returns the milliseconds of a duration, or `undefined` if it is invalid or negative.
 *
 * @example
 * ```ts
 * import { millisOf } from "@toolscope/promise"
 *
 * console.log(millisOf("2 seconds"), millisOf(-1)) // => 2000 undefined
 * ```
 *
 * @category For adapters
 * @since 0.2.0
 */
export const millisOf = (duration: Duration): number | undefined => {
  if (typeof duration === "number") return duration >= 0 ? duration : undefined
  return typeof duration === "string" ? PlanDocument.millisOf(duration) : undefined
}
