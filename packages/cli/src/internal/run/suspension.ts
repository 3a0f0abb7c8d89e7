/**
 * Prints the open questions of a suspended run, and the line that continues it. Prints no parameters or answers, because
 * they may be secret.
 */
import type { Question } from "@toolscope/core"
import { hint, parameterLines } from "@toolscope/node/internal/shared/questions"
import { clip, oneLine, table } from "../terminal/text.ts"

export interface Suspension {
  readonly questions: ReadonlyArray<Question.Question>
  /** Questions that this command answered, but whose handlers did not accept the answers. */
  readonly refused: ReadonlyArray<Question.Question>
  /** The line that answers and continues. `undefined` if the log could not be written: then `problems` says why. */
  readonly next: string | undefined
  readonly problems: ReadonlyArray<string>
}

const maxLines = 50

export const linesOf = ({ next, problems, questions, refused }: Suspension): ReadonlyArray<string> => {
  const many = questions.length === 1 ? "1 question is open" : `${questions.length} questions are open`
  const lines = [
    ...refused.map(
      ({ id, reason }) =>
        `toolscope: ${oneLine(id)} is still open: its tool does not accept that answer${reason === undefined ? ", or now asks something else" : ` (${oneLine(reason)})`}`
    ),
    `toolscope: suspended; ${many}:`,
    ...questionLines(questions)
  ]
  if (next === undefined)
    return [
      ...lines,
      "toolscope: the log could not be written, so this run cannot continue:",
      ...problems.map((problem) => `  ${oneLine(problem)}`)
    ]
  return [...lines, "answer and continue with", `  ${oneLine(next)}`]
}

/** A table of open questions. */
export const questionLines = (questions: ReadonlyArray<Question.Question>): ReadonlyArray<string> => {
  const rows = questions
    .slice(0, maxLines)
    .map((question) => [
      oneLine(question.id),
      clip(oneLine(question.tool), 40),
      clip(oneLine(question.prompt), 100),
      clip(oneLine(hint(question)), 60)
    ])
  return [
    table(["id", "tool", "question", "answer"], rows).trimEnd().replaceAll(/^/gm, "  "),
    ...(questions.length > maxLines ? [`  and ${questions.length - maxLines} more`] : [])
  ]
}

/** Describes the parameters of each approval. Only `sessions show` prints this, because the output of a run often ends up in a log. */
export const approvalLines = (questions: ReadonlyArray<Question.Question>): ReadonlyArray<string> =>
  questions.slice(0, maxLines).flatMap((question) => {
    const { expiresAt, id, kind } = question
    const until = expiresAt === undefined ? "" : `, until ${new Date(expiresAt).toISOString()}`
    return kind === "approval"
      ? [`  ${oneLine(id)}${until}`, ...parameterLines(question).map((text) => `    ${text}`)]
      : []
  })
