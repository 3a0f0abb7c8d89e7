/**
 * The link from a child to the jobs that wait for it. It is a record in the child's mailbox of runners
 * (`log/programMailbox.ts`), and names the signal that tells its parent of the child's end.
 */
import * as Effect from "effect/Effect"
import type { Log, LogError, Mail } from "../../../Log.ts"
import { programMailboxOf } from "../../log/programMailbox.ts"
import { signalOfChild } from "../../log/signalMail.ts"
import { storeOf } from "../../log/store.ts"
import { sendOwnSignal } from "./sendSignal.ts"

/** The answer of the record `parent KEY`. `key` tells the waits for one child apart. */
export type ParentRecord = { readonly version: 1; readonly job: string; readonly key: string }

const recordPrefix = "parent "

export const linkParent = (log: Log, child: string, job: string, key: string): Effect.Effect<unknown, LogError> => {
  const answer: ParentRecord = { version: 1, job, key }
  return log.post(programMailboxOf(child), { question: recordPrefix + key, askedAt: 0, reply: { answer } })
}

export const listParents = (records: ReadonlyArray<Mail>): ReadonlyArray<ParentRecord> =>
  records.flatMap(({ question, reply }) =>
    question.startsWith(recordPrefix) && "answer" in reply ? (reply.answer as ParentRecord) : []
  )

export const readParents = (log: Log, child: string): Effect.Effect<ReadonlyArray<ParentRecord>, LogError> =>
  Effect.map(storeOf(log).readJobMail(programMailboxOf(child)), listParents)

/**
 * Tells the parents that their child has ended. Without a `reply`, they read the child's log to learn how. The reply
 * travels with the signal, because the child may be deleted before its parent runs.
 */
export const tellParents = (
  log: Log,
  child: string,
  parents: ReadonlyArray<ParentRecord>,
  end: { readonly reply: string } | "deleted" | "givenUp"
): Effect.Effect<void, LogError> => {
  const content = typeof end === "string" ? { id: end, value: null } : { id: "ended", value: end.reply }
  return Effect.forEach(
    parents,
    ({ job, key }) => sendOwnSignal(log, { job, name: signalOfChild(key, child), ...content }),
    {
      discard: true
    }
  )
}
