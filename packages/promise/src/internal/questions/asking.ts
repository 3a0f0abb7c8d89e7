/**
 * `ask` and `askResult` of a handler's context.
 *
 * Both ask a person. If the person refuses, `ask` rejects with a `DeniedError`, and `askResult` returns the denial as a
 * value.
 */
import * as Result from "effect/Result"
import { isCallError } from "@toolscope/core/CallError"
import type { AnySchema, PromiseContext } from "@toolscope/core/Tool"
import { checkDuration, checkOptions, mustBe, usageError } from "../arguments.ts"
import { allowUnawaited } from "../promises.ts"
import { checkOutsideCommit } from "../tool/handlerContext.ts"
import { readSchema } from "../tool/jsonSchema.ts"
import type { Ask, AskForResult } from "./question.ts"
import { DeniedError } from "./questionError.ts"

/** The core's error behind each {@link DeniedError}. */
const coreErrorsByDenial = new WeakMap<object, unknown>()

/** Gives the core its own error back if the handler lets a {@link DeniedError} through. The call is then `Denied`, not `Failed`. */
export const unwrapDeniedError = (rejection: unknown): unknown =>
  (typeof rejection === "object" && rejection !== null ? coreErrorsByDenial.get(rejection) : undefined) ?? rejection

export const makeAskFunctions = (context: PromiseContext): { readonly ask: Ask; readonly askResult: AskForResult } => ({
  ask: (options): Promise<any> =>
    askIfValid("ask()", context, options, (options) =>
      context.ask(options as never).catch((error: unknown) => {
        throw wrapDenial(error)
      })
    ),
  askResult: (options): Promise<any> =>
    askIfValid("askResult()", context, options, async (options) => {
      const answer: Result.Result<unknown, object> = await context.askResult<AnySchema>(options as never)
      return Result.isSuccess(answer) ? { _tag: "Answered", value: answer.success } : { ...answer.failure }
    })
})

/** Wrong options reject with a `TypeError` that nobody can ignore. */
const askIfValid = <A>(
  apiName: string,
  context: PromiseContext,
  options: unknown,
  ask: (options: object) => Promise<A>
): Promise<A> => {
  let checkedOptions: object
  try {
    checkOutsideCommit(apiName, context)
    checkedOptions = checkAskOptions(apiName, options)
  } catch (error) {
    return Promise.reject(error)
  }
  return allowUnawaited(ask(checkedOptions))
}

const wrapDenial = (error: unknown): unknown => {
  if (!isCallError(error) || error.reason._tag !== "Denied") return error
  const denied = new DeniedError(error.reason, error.message)
  coreErrorsByDenial.set(denied, error)
  return denied
}

const checkAskOptions = (apiName: string, options: unknown): object => {
  checkOptions(apiName, options, ["prompt", "schema", "expires", "mayRestart"])
  const { expires, prompt, schema } = options as Record<string, unknown>
  if (typeof prompt !== "string" || prompt === "") throw mustBe(apiName, "prompt", "a non-empty string", prompt)
  if (schema === undefined) throw usageError(apiName, "schema is required: it says what a valid answer is")
  checkDuration(apiName, "expires", expires)
  return { ...(options as object), schema: readSchema(apiName, "schema", schema) }
}
