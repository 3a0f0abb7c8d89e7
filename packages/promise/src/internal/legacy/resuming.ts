/**
 * Shared by `resume` and `session.resume`.
 *
 * A *snapshot* is the state of a suspended run as JSON. To *claim* it is to mark it as resumed, so that it continues
 * only once. The *replies* are the answers and denials with which it continues.
 */
import type { QuestionError } from "@toolscope/core/QuestionError"
import * as Core from "@toolscope/core/Snapshot"
import * as Effect from "effect/Effect"
import { checkOptionalString, isObject, isStringArray, mustBe } from "../arguments.ts"
import { callUninterruptibly } from "../promises.ts"
import { toQuestionError } from "../questions/questionErrorOf.ts"
import { type ResumeAnswers, SnapshotError, type SnapshotOptions } from "./snapshot.ts"

export const replyOptionNames = ["answers", "deny", "by"] as const

export const checkReplies = (apiName: string, { answers, by, deny }: ResumeAnswers): void => {
  if (answers !== undefined && !isObject(answers))
    throw mustBe(apiName, "answers", "an object of answers by question id", answers)
  if (deny !== undefined && !isStringArray(deny)) throw mustBe(apiName, "deny", "an array of question ids", deny)
  checkOptionalString(apiName, "by", by)
}

export const runIdOf = (snapshot: unknown): string =>
  isObject(snapshot) && typeof snapshot.runId === "string" ? snapshot.runId : ""

/** Decodes a snapshot, and continues it under the application's `claim`. Fails with the errors of this package. */
export const fromSnapshot = <A, E, R>(
  json: unknown,
  { claim }: SnapshotOptions,
  start: (snapshot: Core.Snapshot) => Effect.Effect<A, E | Core.SnapshotError | QuestionError, R>
): Effect.Effect<A, E, R> => {
  const started = Effect.flatMap(Core.decode(json), start)
  const claimed = claim === undefined ? started : Effect.provideService(started, Core.Claims, toCoreClaim(claim))
  // Raise errors about the snapshot or its questions as defects, so that they reject the promise whatever the caller does
  // with other errors.
  return Effect.catch(claimed, (error) => {
    if (error instanceof Core.SnapshotError)
      return Effect.die(new SnapshotError(Object.assign({}, error.reason), error.message))
    const isQuestionError = isObject(error) && error._tag === "QuestionError"
    return isQuestionError ? Effect.die(toQuestionError(error as unknown as QuestionError)) : Effect.fail(error as E)
  })
}

const toCoreClaim =
  (claim: NonNullable<SnapshotOptions["claim"]>): Core.Claim =>
  (snapshot) =>
    Effect.flatMap(Effect.orDie(callUninterruptibly(() => claim(snapshot))), (isFirst) => {
      const reason = new Core.AlreadyClaimed({ snapshot: snapshot.snapshot, by: undefined })
      return isFirst ? Effect.void : Effect.fail(new Core.SnapshotError({ reason }))
    })
