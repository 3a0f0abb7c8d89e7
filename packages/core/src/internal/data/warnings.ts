/**
 * Every warning and error that Toolscope logs passes through here. Both may quote the text of a user, a tool or a model,
 * whose control characters would drive the operator's terminal.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { withoutUrlSecrets } from "./secrets/urlSecrets.ts"

const controlCharacters = /[\p{Cc}\p{Bidi_Control}]/gu

const toOneLine = (text: string): string => text.replace(controlCharacters, " ")

/** Keeps the line breaks and tabs, which a stack trace needs. */
const escapeControl = (character: string): string =>
  character === "\n" || character === "\t" ? character : `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`

/** A logger gets the cause itself, unless its text has control characters or the secret of a URL. */
const cleanCause = (cause: unknown): unknown => {
  const printed = Result.try(() => Cause.pretty(Cause.isCause(cause) ? cause : Cause.fail(cause)))
  // The error throws when it is read, so no logger can print it either.
  if (Result.isFailure(printed)) return cause
  const cleaned = withoutUrlSecrets(printed.success).replace(controlCharacters, escapeControl)
  return cleaned === printed.success ? cause : Cause.fail(cleaned)
}

const toLogArguments = (message: string, cause: unknown): ReadonlyArray<unknown> =>
  cause === undefined ? [toOneLine(message)] : [toOneLine(message), cleanCause(cause)]

/** `cause` is an error or a `Cause`. */
export const logWarning = (message: string, cause?: unknown): Effect.Effect<void> =>
  Effect.logWarning(...toLogArguments(message, cause))

export const logError = (message: string, cause?: unknown): Effect.Effect<void> =>
  Effect.logError(...toLogArguments(message, cause))
