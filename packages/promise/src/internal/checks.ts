/**
 * Checks of the core, for adapters and forms that take input before a run sees it.
 */
import type { Duration, Json, Question } from "@toolscope/core/Format"
import { makeWriteOnlyMask, findMalformedAnswer } from "@toolscope/core/internal/shared/answers"
import { parseDuration } from "@toolscope/core/internal/shared/data"

/**
 * Checks an answer to an approval without its tool. Returns what is wrong if the answer has a field that only looks like an edit, or if the
 * question's JSON Schema refuses its `params`. Returns `undefined` otherwise, and for every other kind of question.
 */
export const checkAnswer = (question: Question, answer: unknown): string | undefined =>
  findMalformedAnswer(question, answer)?.message

/**
 * Replaces each value that a JSON Schema marks as `writeOnly` by `"<redacted>"`. Use it if you apply an approver's edit yourself, before a model
 * reads the edit.
 */
export const maskSecrets = (jsonSchema: object, value: Json): Json => makeWriteOnlyMask([jsonSchema])(value)

/**
 * Returns the milliseconds of a duration, or `undefined` if it is invalid or negative.
 */
export const millisOf = (duration: Duration): number | undefined => {
  if (typeof duration === "number") return duration >= 0 ? duration : undefined
  return typeof duration === "string" ? parseDuration(duration) : undefined
}
