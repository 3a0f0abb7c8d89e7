/**
 * Only a job can check an answer with the schema of its tool, after the sender has stored it. This tells the sender the
 * verdict, in the same words for the command and the console.
 */
import type { Inbox, Log, Question } from "@toolscope/core"
import {
  entryIdOfQuestion,
  type InboxRecords,
  listRejections,
  readRecords,
  type Rejection
} from "@toolscope/core/internal/shared/inbox"
import * as Effect from "effect/Effect"
import * as JsonPointer from "effect/JsonPointer"
import * as Schedule from "effect/Schedule"

/** The path of an issue inside the parameters of an approval, or inside the answer to a question. */
export const pathOfIssue = ({ kind }: Pick<Question.Question, "kind">, pointer: string): ReadonlyArray<string> =>
  pointer
    .split("/")
    .slice(kind === "approval" && /^\/params(\/|$)/.test(pointer) ? 2 : 1)
    .map(JsonPointer.unescapeToken)

export const labelOfPath = (path: ReadonlyArray<string>): string => (path.length === 0 ? "Value" : path.join(" › "))

export const describeIssues = (question: Pick<Question.Question, "kind">, issues: Rejection["issues"]): string =>
  issues.map(({ message, pointer }) => `${labelOfPath(pathOfIssue(question, pointer))}: ${message}`).join("; ")

/** The last rejected answer to the question of this entry, while that is open. */
export const readRejection = (log: Log.Log, entry: Inbox.Entry): Effect.Effect<Rejection | undefined, Log.LogError> =>
  entry.closed !== undefined || entry.question?.reason === undefined
    ? Effect.undefined
    : Effect.map(readRecords(log, entry.session), (records) => listRejections(records, entry.id).at(-1))

export const describeRejection = (question: Question.Question, { by, issues, values }: Rejection): string =>
  `its job has rejected ${JSON.stringify(values)}${by === undefined ? "" : ` from ${by}`}: ${describeIssues(question, issues)}`

const patience = { schedule: Schedule.spaced("200 millis"), times: 25 }

/**
 * Waits up to five seconds until the job has read the answers to these questions. `earlier` was read before they were stored.
 * Describes those that it has rejected, and names those that it has yet to read.
 */
export const awaitVerdicts = Effect.fnUntraced(function* (
  log: Required<Pick<Log.Log, "mail">> & Log.Log,
  session: string,
  questions: ReadonlyArray<Question.Question>,
  earlier: InboxRecords
) {
  const listUnread = Effect.map(log.mail(session), (mail) =>
    questions.filter(({ id }) => mail.some(({ question }) => question === id))
  )
  const unread = yield* Effect.repeat(listUnread, { ...patience, while: ({ length }) => length > 0 })
  const records = yield* readRecords(log, session)
  const rejected = questions.flatMap((question) => {
    const entry = entryIdOfQuestion(session, question)
    const rejection = listRejections(records, entry)[listRejections(earlier, entry).length]
    return rejection === undefined ? [] : [`${question.id} is still open: ${describeRejection(question, rejection)}`]
  })
  return { rejected, unread }
})
