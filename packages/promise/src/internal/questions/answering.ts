/**
 * Turns the options about questions into the service that the core reads: who is asked, and what happens when only questions remain.
 */
import type { CallToAuthorize } from "@toolscope/core/Format"
import { ruleBehind, withRule } from "@toolscope/core/internal/shared/authorize"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Contract from "@toolscope/core/Contract"
import type * as CoreError from "@toolscope/core/QuestionError"
import * as Questions from "@toolscope/core/Questions"
import type { Approval as CoreApproval } from "@toolscope/core/Tool"
import { memoize } from "effect/Function"
import { checkFunction, checkOptions, checkText, mustBe, wrong } from "../arguments.ts"
import { asCallback, within } from "../asyncContext.ts"
import { provideKey } from "../legacy/suspended.ts"
import { handled } from "../promises.ts"
import type { Answers, Approval, Authorize, QuestionOptions } from "./question.ts"
import { questionError } from "./questionErrorOf.ts"

export const questionOptions = ["authorize", "onQuestion", "questions", "key", "claim"] as const

const ruleOf = memoize(
  (authorize: Authorize) => (call: CallToAuthorize) =>
    asCallback((around) => Effect.promise(() => within(around, () => authorize(call))))
)

export const provideQuestions = <A, E, R>(
  effect: Effect.Effect<A, E, R>,
  options: QuestionOptions
): Effect.Effect<A, E, R> => {
  const { authorize, onQuestion, questions } = options
  const policy: Questions.Policy & { readonly reachesNobody: boolean } = {
    reachesNobody: (questions ?? onQuestion) === undefined,
    whenOnlyQuestionsRemain: questions ?? (onQuestion === undefined ? "suspend" : "wait"),
    asked:
      onQuestion === undefined
        ? undefined
        : (question, desk) =>
            // The core interrupts this when somebody else closes the question. The promise then sees its signal abort, and nobody waits for it.
            asCallback((around) =>
              Effect.tryPromise({
                try: (signal) => within(around, () => onQuestion(question, { ...answersOf(desk), signal })),
                catch: (error) => error
              })
            )
  }
  const ruled =
    authorize === undefined ? effect : Effect.provideContext(effect, withRule(Context.empty(), ruleOf(authorize)))
  return Effect.provideService(provideKey(ruled, options), Questions.Current, policy)
}

/** `answer` and `deny` as functions that return promises. `begin` decides when the core gets the reply. */
export const answersOf = (
  { answer, deny }: Questions.Answers,
  begin: (give: () => void) => void = (give) => {
    give()
  }
): Answers => {
  const give = (where: string, id: unknown, options: unknown, known: ReadonlyArray<string>, give: () => Given) => {
    try {
      if (typeof id !== "string") throw mustBe(where, "the id of the question", "a string", id)
      checkOptions(where, options, known)
      for (const name of known) checkText(where, name, (options as Record<string, unknown>)[name])
    } catch (error) {
      return Promise.reject(error)
    }
    return handled(
      new Promise<void>((resolve, reject: (error: unknown) => void) => {
        begin(() => {
          Effect.runPromise(Effect.mapError(give(), questionError)).then(resolve, reject)
        })
      })
    )
  }
  return {
    answer: (id, json, options = {}) => give("answer()", id, options, ["by"], () => answer(id, json, options)),
    deny: (id, options = {}) => give("deny()", id, options, ["by", "reason"], () => deny(id, options))
  }
}

type Given = Effect.Effect<void, CoreError.QuestionError>

/** An approval rule for the core. The rule sees the contract as data, and only `false` lets a call start without asking. */
export const approvalOf = (rule: Approval<any>): CoreApproval<unknown> =>
  typeof rule === "function" && ruleBehind(rule) === undefined
    ? (params, contract) => {
        const asks: unknown = rule(params, Contract.toData(contract))
        // the core reports a promise, and handles its rejection
        return asks instanceof Promise ? (asks as never) : asks !== false
      }
    : (rule as CoreApproval<unknown>)

export const checkApproval = (where: string, approval: unknown): void => {
  if (approval === undefined || typeof approval === "function") return
  if (!["always", "never", "byContract"].includes(approval as string)) {
    throw mustBe(where, "approval", '"always", "never", "byContract" or a function', approval)
  }
}

export const checkQuestionOptions = (where: string, options: QuestionOptions): void => {
  const { claim, key, onQuestion, questions } = options
  checkFunction(where, "onQuestion", onQuestion)
  checkFunction(where, "authorize", options.authorize)
  checkFunction(where, "claim", claim)
  checkText(where, "key", key)
  if (questions !== undefined && !["suspend", "wait"].includes(questions)) {
    throw mustBe(where, "questions", '"suspend" or "wait"', questions)
  }
}

/** A single run, unlike a session, has no `answer()`: only `onQuestion` can answer while it waits. */
export const checkSomebodyAnswers = (where: string, { onQuestion, questions }: QuestionOptions): void => {
  if (questions === "wait" && onQuestion === undefined) {
    throw wrong(where, 'questions: "wait" needs somebody who answers: pass onQuestion')
  }
}
