/**
 * Pure rules for the state of a question. Readers of the log use them too.
 *
 * A **reply** is how a person, or the expiry, has closed a question: with an **answer**, which has a value, or with a
 * denial. A question is **withdrawn** if its call no longer needs the answer.
 */
import type { Json } from "effect/Schema"
import type { Question } from "../../Question.ts"
import { AlreadyAnswered, type Reason, Withdrawn } from "../../QuestionError.ts"
import { maskedJsonOf } from "../data/json/codec.ts"
import { omitUndefined } from "../data/json/json.ts"
import type { Reply } from "./event.ts"

export const withReply = (question: Question, reply: Reply): Question => {
  const replied = { ...question, ...omitUndefined({ by: reply.by }) }
  if (reply._tag === "answer") return { ...replied, state: "answered", answer: maskedJsonOf(reply) as Json }
  const { expired, reason } = reply
  return { ...replied, state: expired ? "expired" : "denied", ...omitUndefined({ reason }) }
}

export const asWithdrawn = (question: Question, reason: string): Question => ({
  ...question,
  state: "withdrawn",
  reason
})

/** Why a question accepts no reply, or `undefined` if it is open. With `now`, an overdue question counts as expired. */
export const whyQuestionIsClosed = (
  { by, expiresAt = Infinity, id, reason, state }: Question,
  now = -Infinity
): Reason | undefined => {
  switch (state === "open" && expiresAt <= now ? "expired" : state) {
    case "open":
      return undefined
    case "answered":
    case "denied":
      return new AlreadyAnswered({ id, ...omitUndefined({ by }) })
    case "expired":
      return new Withdrawn({ id, why: "it expired" })
    case "withdrawn":
      return new Withdrawn({ id, why: reason ?? "its handler has ended" })
  }
}

/** The index of a question in its attempt. Its id ends in `?` and that index. */
export const questionOrdinalOf = (id: string): number => Number(id.slice(id.lastIndexOf("?") + 1))
