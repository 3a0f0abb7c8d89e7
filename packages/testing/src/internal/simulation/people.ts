/**
 * Simulated people. Random numbers decide if they answer, deny, answer nonsense, answer twice or wait. In the end, all questions are answered.
 */
import type { Question, Questions } from "@toolscope/core"
import * as Effect from "effect/Effect"
import type * as Random from "effect/Random"
import type * as Schema from "effect/Schema"
import { randomIntBelow } from "./random.ts"

/** After this many suspensions, every question is answered. */
const maxUnhelpfulSuspensions = 8

const drawValidAnswer = (random: Random.Random, { kind }: Question.Question): Schema.Json =>
  kind === "approval"
    ? randomIntBelow(random, 4) === 0
      ? { approved: false, reason: "rather not" }
      : true
    : randomIntBelow(random, 10)

/** The random rolls that select a reaction to a new question. Any other roll below `firstSilent` gives one valid answer. */
const reactionRolls = { deny: 0, fail: 1, answerNonsenseFirst: 2, answerTwice: 3, firstSilent: 8 } as const

/** The random rolls that select a reply to a suspended session: those below `firstReply` leave the question open. */
const replyRolls = { firstReply: 2, nonsense: 4, deny: 5, count: 6 } as const

/** Replies to questions after a short random delay. If the session can suspend, half of them get no reply here. */
export const makeRandomPolicy = (
  random: Random.Random,
  whenOnlyQuestionsRemain: "wait" | "suspend"
): Questions.Policy => ({
  whenOnlyQuestionsRemain,
  asked: (question, { answer, deny }) =>
    Effect.gen(function* () {
      const { id } = question
      const delayMillis = 10 * randomIntBelow(random, 5)
      const rollCount = whenOnlyQuestionsRemain === "wait" ? reactionRolls.firstSilent : 2 * reactionRolls.firstSilent
      const roll = randomIntBelow(random, rollCount)
      if (roll >= reactionRolls.firstSilent) return
      if (delayMillis > 0) yield* Effect.sleep(delayMillis)
      if (roll === reactionRolls.deny) yield* Effect.ignore(deny(id, { by: "Ada", reason: "no" }))
      // a policy that fails denies the question
      else if (roll === reactionRolls.fail) yield* Effect.fail(new Error("out for lunch"))
      else {
        if (roll === reactionRolls.answerNonsenseFirst) {
          yield* Effect.ignore(answer(id, "nonsense"))
          yield* Effect.sleep(10)
        }
        yield* Effect.ignore(answer(id, drawValidAnswer(random, question), { by: "Ada" }))
        if (roll === reactionRolls.answerTwice)
          yield* Effect.ignore(answer(id, drawValidAnswer(random, question), { by: "Bob" }))
      }
    })
})

/** The replies to a suspended session, and the milliseconds until they come. */
export const makeRandomReplies =
  (random: Random.Random) =>
  (
    questions: ReadonlyArray<Question.Question>,
    suspensionCount: number,
    now: number
  ): {
    readonly answers: { readonly [id: string]: Schema.Json }
    readonly deny: ReadonlyArray<string>
    readonly millis: number
  } => {
    const delayMillis = 10 * randomIntBelow(random, 4)
    const answers: { [id: string]: Schema.Json } = {}
    const deny: Array<string> = []
    const mayStall = suspensionCount < maxUnhelpfulSuspensions
    for (const question of questions) {
      const roll = randomIntBelow(random, replyRolls.count)
      // the question will have expired, so an answer would be refused
      if ((question.expiresAt ?? Infinity) <= now + delayMillis) continue
      if (mayStall && roll < replyRolls.firstReply) continue
      if (roll === replyRolls.deny) deny.push(question.id)
      else
        answers[question.id] = mayStall && roll === replyRolls.nonsense ? "nonsense" : drawValidAnswer(random, question)
    }
    return { answers, deny, millis: delayMillis }
  }
