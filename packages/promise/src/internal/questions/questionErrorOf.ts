/**
 * Turns the core's errors about questions into those of this package.
 */
import type * as Core from "@toolscope/core/QuestionError"
import { QuestionError } from "./questionError.ts"

export const toQuestionError = ({ message, reason }: Core.QuestionError): QuestionError =>
  new QuestionError(Object.assign({}, reason), message)
