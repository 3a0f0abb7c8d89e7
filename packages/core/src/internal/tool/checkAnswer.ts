import type { Question } from "../../Format.ts"
import { MalformedAnswer } from "../../QuestionError.ts"
import { findAnswerIssues, findAnswerSchemaIssues } from "./approvalAnswer.ts"

/**
 * Checks an answer to an approval without its tool, as `Session.answer` does. Returns the fault if the answer has a
 * field that only looks like an edit, or if the question's JSON Schema refuses its `params`. Returns `undefined`
 * otherwise, and for every other kind of question. With `bySchema`, the answer to any question must also fit that
 * question's JSON Schema, apart from its patterns.
 *
 * The schema of the tool has the last word, when the job reads the answer.
 *
 * An answer may have fields of your own, such as `comment`. If the tool has a parameter named `comment`, that field
 * could be an edit. Write your remark as `reason`, or send `params` with it.
 */
export const findMalformedAnswer = (
  question: Question,
  answer: unknown,
  { bySchema = false }: { readonly bySchema?: boolean } = {}
): MalformedAnswer | undefined => {
  const issues = [...findAnswerIssues(question, answer), ...(bySchema ? findAnswerSchemaIssues(question, answer) : [])]
  return issues.length === 0 ? undefined : new MalformedAnswer({ id: question.id, issues })
}
