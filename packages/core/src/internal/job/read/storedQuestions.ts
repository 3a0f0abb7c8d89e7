/** Reads questions from the ticks of a log. */
import type { Json } from "effect/Schema"
import type { Question } from "../../../Question.ts"
import type { Tick } from "../../log/encode.ts"
import type { Mention } from "../../plan/duplicateDecision.ts"
import type { Event, Note } from "../../run/event.ts"
import { asWithdrawn, withReply } from "../../run/questions.ts"

export interface Asked {
  readonly question: Question
  /** The place of the run that asked. */
  readonly run: string
  readonly mentions?: ReadonlyArray<Mention> | undefined
  /** The time of the tick that has closed it. */
  readonly closedAt?: number
}

/** All questions in these ticks, in their latest state. */
export const questionsOf = (ticks: ReadonlyArray<Json | Tick>): ReadonlyArray<Asked> => {
  const questions = new Map<string, Asked>()
  const recordQuestion = (run: string, { mentions, question }: Pick<Asked, "mentions" | "question">) => {
    const earlier = questions.get(question.id)
    // an approval whose values have changed is asked again, with its prompt
    const earlierMentions = earlier?.question.state === "open" ? earlier.mentions : undefined
    questions.set(question.id, { question, run, mentions: mentions ?? earlierMentions })
  }
  const closeQuestion = (id: string, closedAt: number, update: (question: Question) => Question) => {
    const asked = questions.get(id)!
    questions.set(id, { ...asked, question: update(asked.question), closedAt })
  }
  for (const { parts, time } of ticks as ReadonlyArray<Tick>)
    for (const { events, run } of parts)
      for (const event of events as unknown as ReadonlyArray<Event | Note>)
        if (event.type === "question") recordQuestion(run, event)
        else if (event.type === "withdrawn" && event.isStale !== true)
          closeQuestion(event.question, time, (question) => asWithdrawn(question, event.reason))
        else if (event.type === "reply")
          closeQuestion(event.question, time, (question) => withReply(question, event.reply))
  return [...questions.values()]
}
