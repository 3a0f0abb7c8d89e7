/**
 * `ask` and `askResult` of a handler's context.
 */
import * as Result from "effect/Result"
import { isCallError } from "@toolscope/core/CallError"
import type { AnySchema, PromiseContext } from "@toolscope/core/Tool"
import { checkDuration, checkOptions, mustBe, wrong } from "../arguments.ts"
import { handled } from "../promises.ts"
import { checkOutsideCommit } from "../tool/handlerContext.ts"
import { readSchema } from "../tool/jsonSchema.ts"
import type { Ask, AskForResult } from "./question.ts"
import { DeniedError } from "./questionError.ts"

/** The core's error behind each {@link DeniedError}. */
const refusals = new WeakMap<object, unknown>()

/** Gives the core its own error back if the handler lets a {@link DeniedError} through. The call is then `Denied`, not `Failed`. */
export const refusalOf = (rejection: unknown): unknown =>
  (typeof rejection === "object" && rejection !== null ? refusals.get(rejection) : undefined) ?? rejection

export const askingOf = (context: PromiseContext): { readonly ask: Ask; readonly askResult: AskForResult } => ({
  ask: (options): Promise<any> =>
    checked("ask()", context, options, (options) =>
      context.ask(options as never).catch((error: unknown) => {
        throw shown(error)
      })
    ),
  askResult: (options): Promise<any> =>
    checked("askResult()", context, options, async (options) => {
      const answer: Result.Result<unknown, object> = await context.askResult<AnySchema>(options as never)
      return Result.isSuccess(answer) ? { _tag: "Answered", value: answer.success } : { ...answer.failure }
    })
})

/** Wrong options reject with a `TypeError` that nobody can ignore. */
const checked = <A>(
  where: string,
  context: PromiseContext,
  options: unknown,
  asked: (options: object) => Promise<A>
): Promise<A> => {
  let read: object
  try {
    checkOutsideCommit(where, context)
    read = check(where, options)
  } catch (error) {
    return Promise.reject(error)
  }
  return handled(asked(read))
}

const shown = (error: unknown): unknown => {
  if (!isCallError(error) || error.reason._tag !== "Denied") return error
  const denied = new DeniedError(error.reason, error.message)
  refusals.set(denied, error)
  return denied
}

const check = (where: string, options: unknown): object => {
  checkOptions(where, options, ["prompt", "schema", "expires", "mayRestart"])
  const { expires, prompt, schema } = options as Record<string, unknown>
  if (typeof prompt !== "string" || prompt === "") throw mustBe(where, "prompt", "a non-empty string", prompt)
  if (schema === undefined) throw wrong(where, "schema is required: it says what a valid answer is")
  checkDuration(where, "expires", expires)
  return { ...(options as object), schema: readSchema(where, "schema", schema) }
}
