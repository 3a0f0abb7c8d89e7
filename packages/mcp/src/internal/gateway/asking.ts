/**
 * Asks the questions of a run through the host (`elicitation/create`). A question is denied if the host cannot ask, if the person declines, or after three
 * invalid answers. We never answer by ourselves.
 */
import type { Question, Questions } from "@toolscope/core"
import { escape } from "@toolscope/support/text"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { noReply } from "../server/elicitation.ts"
import type { Elicit } from "../server/fetchItem.ts"
import { type Form, formOf } from "./form.ts"

export interface Host {
  /** `undefined` if the host cannot ask. */
  readonly elicit: () => Elicit | undefined
  /** Can the host show a field with several choices? */
  readonly hasMultiSelect: boolean
}

const maxTries = 3

export const policyOf = (
  host: Host,
  keyOf: (question: Question.Question) => string | undefined
): Questions.Policy & { readonly reachesNobody: boolean } => ({
  reachesNobody: host.elicit() === undefined,
  whenOnlyQuestionsRemain: "wait",
  asked: (question, answers) => {
    if (question.approver !== undefined)
      return answers.deny(question.id, { reason: "it needs a reviewer, and the gateway can ask only the user" })
    const ask = host.elicit()
    const key = keyOf(question)
    return ask === undefined
      ? answers.deny(question.id, { reason: `${noReply.cannotAsk}: it does not support elicitation` })
      : through(
          (params, signal) => ask(params, signal, key),
          formOf(question, host.hasMultiSelect),
          question,
          answers,
          1,
          undefined
        )
  }
})

const through = (
  ask: Elicit,
  form: Form,
  question: Question.Question,
  answers: Questions.Answers,
  tries: number,
  wrong: string | undefined
): Effect.Effect<void, unknown> =>
  Effect.gen(function* () {
    const { id } = question
    const asked = yield* Effect.result(
      Effect.tryPromise({
        try: (signal) => ask({ message: messageOf(question, form.hint, wrong), requestedSchema: form.schema }, signal),
        catch: (error) => (error instanceof Error ? error.message : String(error))
      })
    )
    if (Result.isFailure(asked)) return yield* answers.deny(id, { reason: `${noReply.failed}: ${asked.failure}` })
    const { action, content } = asked.success
    if (action !== "accept") {
      return yield* answers.deny(id, { reason: action === "decline" ? "the user declined" : noReply.closed })
    }
    const read = form.read(content ?? {})
    const taken = Result.isFailure(read)
      ? read
      : yield* Effect.catch(Effect.as(answers.answer(id, read.success), Result.succeed(undefined)), ({ reason }) =>
          // all other reasons mean that the question is no longer open
          Effect.succeed(reason._tag === "MalformedAnswer" ? Result.fail(reason.message) : Result.succeed(undefined))
        )
    if (Result.isSuccess(taken)) return
    if (tries === maxTries) {
      return yield* answers.deny(id, { reason: `${maxTries} invalid answers, the last one: ${taken.failure}` })
    }
    return yield* through(ask, form, question, answers, tries + 1, taken.failure)
  })

const messageOf = (question: Question.Question, hint: string | undefined, wrong: string | undefined): string => {
  const { call, effectiveParams, expiresAt, kind, params, prompt, tool } = question
  const where = call === "/" ? "" : ` (call ${call})`
  const lines = [
    ...(wrong === undefined ? [] : [`Your last answer was invalid: ${wrong}`]),
    prompt,
    `Asked by tool ${JSON.stringify(tool)}${where}.`,
    ...(kind === "approval" && params !== undefined ? [`Parameters: ${JSON.stringify(params)}`] : []),
    ...(effectiveParams === undefined ? [] : [`The tool will get: ${JSON.stringify(effectiveParams)}`]),
    ...(kind === "approval" && expiresAt !== undefined ? [`Answer before ${new Date(expiresAt).toISOString()}.`] : []),
    ...(hint === undefined ? [] : [hint])
  ]
  return escape(lines.join("\n"))
}
