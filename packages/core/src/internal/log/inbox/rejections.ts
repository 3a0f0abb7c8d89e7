/** The answers that a job has found in its mailbox and rejected. Their sender has left, so the inbox keeps the reason. */
import * as Effect from "effect/Effect"
import type { Log, LogError } from "../../../Log.ts"
import type { Question } from "../../../Question.ts"
import { shortHash } from "../../run/unsettledWrites.ts"
import { type InboxRecords, readRecords, type Rejection, writeRecord } from "./records.ts"
import { withoutRound } from "../../data/rounds.ts"

export const entryIdOfQuestion = (session: string, { askedAt, id }: Pick<Question, "askedAt" | "id">): string =>
  shortHash(withoutRound(session), id, askedAt)

/** The rejected answers to the question of this entry, oldest first. */
export const listRejections = (records: InboxRecords, entry: string): ReadonlyArray<Rejection> =>
  records.listInOrder("rejected", entry)

export const recordRejection = (
  log: Log,
  session: string,
  question: Question,
  rejection: Rejection
): Effect.Effect<unknown, LogError> => {
  const entry = entryIdOfQuestion(session, question)
  return Effect.flatMap(readRecords(log, session), (records) =>
    writeRecord(log, session, ["rejected", entry, listRejections(records, entry).length], rejection)
  )
}
