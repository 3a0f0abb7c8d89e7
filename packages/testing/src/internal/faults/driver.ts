/**
 * The parts that the drivers of all forms share. `Progress` is what the user and the people who answer remember when a
 * process dies.
 */
import type { Signal } from "@toolscope/core"
import type { Json, Question } from "@toolscope/core/Format"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import { hasProperty } from "effect/Predicate"
import type { Finding } from "./error.ts"
import type { FaultMode } from "./faults.ts"
import type { Process } from "./process.ts"
import { inspectValue } from "./trial.ts"
import type { People, SweptSignal } from "./types.ts"

/** The people, and the senders of signals. */
export interface Outsiders extends People {
  readonly signals?: ReadonlyArray<SweptSignal<Signal.Signal<any>>>
}

/** A sender's record of one signal. */
export interface Delivery extends Required<SweptSignal<Signal.Signal<any>>> {
  readonly id: string
  readonly mode: FaultMode | undefined
  state: "unsent" | "repeats" | "sent"
  /** When a late signal comes. */
  dueAt?: number
}

export interface Progress {
  /** How many messages the user has sent, or how often the client of a reply has sent its request. */
  sentCount: number
  /** The ids of the questions, once for each answer. */
  readonly answeredQuestionIds: Array<string>
  /** The words of each question that a `Program` has had answered, by its id. */
  answeredPrompts?: Map<string, string>
  isStopping: boolean
  hasCrashed: boolean
  /** The chats that have yet to get all messages. Those of one round get each message together. */
  chatRounds?: Array<ReadonlyArray<string>>
  deliveries?: ReadonlyArray<Delivery>
  exit?: Exit.Exit<unknown, unknown>
}

export interface DriverContext {
  readonly process: Process
  readonly people: Outsiders
  readonly progress: Progress
}

/** A run fails if it needs more answers than this, to one question or to all together. */
const maxAnswers = { perQuestion: 5, total: 1_000 }

/** Records the finding, which ends the trial, and never continues. */
export const failTrial = ({ trial }: Process, tag: Finding["_tag"], why: string): Effect.Effect<never> =>
  Effect.andThen(
    Effect.sync(() => trial.recordFinding(tag, why)),
    Effect.never
  )

export const answerQuestion = Effect.fnUntraced(function* (
  { people, process, progress }: DriverContext,
  question: Question
): Effect.fn.Return<Json> {
  const { kind, prompt, tool } = question
  const isRepeat = hasProperty(question, "warning")
  // By default, approve everything except a call that may repeat an earlier write.
  let answer = people.answer?.(question)
  if (answer === undefined && kind === "approval") answer = !isRepeat
  if (answer === undefined || answer instanceof Promise)
    return yield* failTrial(
      process,
      "BadTest",
      `\`${tool}\` asks ${inspectValue(prompt)}: pass answer, a function that returns its answer as JSON`
    )
  if (progress.answeredQuestionIds.push(question.id) > maxAnswers.total)
    return yield* failTrial(process, "Hung", `the run still asks after ${maxAnswers.total} answers`)
  if (progress.answeredQuestionIds.filter((id) => id === question.id).length > maxAnswers.perQuestion)
    return yield* failTrial(
      process,
      "BadTest",
      `\`${tool}\` keeps asking: does ${inspectValue(answer)} fit its schema?`
    )
  process.trial.recordEvent(
    `a person answered ${inspectValue(answer)} to the ${kind} of ${isRepeat ? "a repeat of " : ""}\`${tool}\``
  )
  return answer
})
