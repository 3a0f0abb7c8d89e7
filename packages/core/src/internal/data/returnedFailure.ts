/**
 * Recognises the failures that clients return and do not throw: a response with a status from 400, and
 * `{ data: null, error }`, as from Resend and Supabase.
 */
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import { isObject } from "effect/Predicate"
import { isResponse, readStatus } from "./clientObjects.ts"
import { showsLoss } from "./evidence.ts"
import { messageOf, text } from "./json.ts"

export class ReturnedFailure extends Data.TaggedError("ReturnedFailure")<{
  readonly message: string
  readonly status: number | undefined
}> {}

/** A returned failure after which the request may have acted, whatever the contract says. */
export class ReturnedLoss extends Data.TaggedError("ReturnedLoss")<{
  readonly message: string
  readonly status: number | undefined
}> {}

export const isReturnedLoss = (error: unknown): boolean => text(error, "_tag") === "ReturnedLoss"

const make = (isLost: boolean, status: number | undefined, words?: string): ReturnedFailure | ReturnedLoss => {
  const message = `the request failed${status ? ` with status ${status}` : ""}${words ? `: ${words}` : ""}`
  return isLost ? new ReturnedLoss({ message, status }) : new ReturnedFailure({ message, status })
}

const read = (value: unknown): ReturnedFailure | ReturnedLoss | undefined => {
  if (!isObject(value)) return undefined
  if ("error" in value && value["data"] === null && Boolean(value["error"])) {
    const error = Object(value["error"]) as typeof value
    const statuses = [value, error].flatMap(({ status, statusCode }) => [status, statusCode])
    const hasNoResponse = statuses.includes(0) || statuses.includes(null)
    return make(hasNoResponse || showsLoss(value), readStatus(value) ?? readStatus(error), messageOf(value["error"]))
  }
  const status = isResponse(value) ? readStatus(value)! : 0
  return status < 400 ? undefined : make(showsLoss({ status }), status)
}

export const findReturnedFailure = (value: unknown): ReturnedFailure | ReturnedLoss | undefined => {
  try {
    return read(value)
  } catch {
    // no client returns a value that refuses to be read
    return undefined
  }
}

/** Fails an undo that has returned a failure. After 404 and 410 the change is gone, which is all that an undo wants. */
export const checkUndone = (value: unknown): Effect.Effect<void, unknown> => {
  const failure = findReturnedFailure(value)
  return failure === undefined || failure.status === 404 || failure.status === 410 ? Effect.void : Effect.fail(failure)
}
