/** Reads questions from the ticks of a log. */
import type { Json } from "effect/Schema"
import type { Question } from "../../Question.ts"
import type { Tick } from "../log/encode.ts"
import type { Event, Note } from "../run/event.ts"
import { withdrawn, withReply } from "../run/questions.ts"

export interface Asked {
  readonly question: Question
  /** The place of the run that asked. */
  readonly run: string
}

/** All questions in these ticks, in their latest state. */
export const questionsOf = (ticks: ReadonlyArray<Json | Tick>): ReadonlyArray<Asked> => {
  const questions = new Map<string, Asked>()
  const change = (id: string, to: (question: Question) => Question) => {
    const { question, run } = questions.get(id)!
    questions.set(id, { question: to(question), run })
  }
  for (const { parts } of ticks as ReadonlyArray<Tick>)
    for (const { events, run } of parts)
      for (const event of events as unknown as ReadonlyArray<Event | Note>)
        if (event.type === "question") questions.set(event.question.id, { question: event.question, run })
        else if (event.type === "withdrawn" && event.isStale !== true)
          change(event.question, (question) => withdrawn(question, event.reason))
        else if (event.type === "reply") change(event.question, (question) => withReply(question, event.reply))
  return [...questions.values()]
}
