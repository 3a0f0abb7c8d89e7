/**
 * Tells a bug in a promise tool from an ordinary failure. Both arrive as a rejection, so only the error shows which it is.
 */
import * as Result from "effect/Result"
import { isPlainRefusal, provesLostAnswer } from "./clients/evidence.ts"
import { withoutUrlSecrets } from "./secrets/urlSecrets.ts"

const languageErrorNames = new Set(["TypeError", "ReferenceError", "RangeError", "SyntaxError"])

/** `fetch` reports a network failure as a `TypeError`, in the words of its runtime. */
const networkFailureMessage =
  /^(?:fetch failed|terminated$|failed to fetch|load failed|network ?error|network request (?:failed|timed out)|error sending request|unable to connect|the socket connection was closed)/i

/** A service that is down often sends a page of HTML in place of its JSON. */
const isInvalidJson = ({ message, name }: Error): boolean => name === "SyntaxError" && /\bJSON\b/.test(message)

const isFromService = (error: Error): boolean =>
  networkFailureMessage.test(error.message) || isInvalidJson(error) || provesLostAnswer(error) || isPlainRefusal(error)

/** Whether this is an error of the language itself, and nothing points to the network or a service as its cause. */
export const isProgrammingError = (error: unknown): error is Error => {
  const check = () => error instanceof Error && languageErrorNames.has(error.name) && !isFromService(error)
  // an application's error may have a getter that throws
  return Result.getOrElse(Result.try(check), () => false)
}

/** Toolscope has refused what the code does. A `Program` does not try such a step again, because only other code can help. */
export class MisuseError extends Error {}

/** `fetch` quotes the value of a header that it refuses, such as a key with a line break. */
const invalidHeaderValue = /(?<=Headers\.\w+: ")[^]*?(?=" is an invalid header value)/g

/** `fetch` quotes a URL that it cannot parse, such as one whose base is `undefined`. */
const queryOfInvalidUrl = /(parse URL from [^\s?]*\?)\S+/g

/** Masks the credentials that the message or the stack of a programming error may quote. */
export const withoutQuotedSecrets = (text: string): string =>
  withoutUrlSecrets(text).replace(invalidHeaderValue, "<redacted>").replace(queryOfInvalidUrl, "$1<redacted>")

const queryOfUrl = /(https?:\/\/[^\s?"]{1,2048}\?)[^\s")]+/g

/** Masks the query of every URL too. Use it for a log or an alert, where a URL is that of a failed request, and may hold a key. */
export const withoutSecretsOrQueries = (text: string): string =>
  withoutQuotedSecrets(text).replace(queryOfUrl, "$1<redacted>")

/** A copy for a logger, with only the masked message and stack. The `cause` may be a whole request with its credentials. */
export const toLoggableError = ({ message, name, stack }: Partial<Error>): Error =>
  Object.assign(new Error(withoutSecretsOrQueries(String(message))), {
    name,
    stack: withoutSecretsOrQueries(String(stack))
  })

const isInApplication = (frame: string): boolean => /:\d+:\d+/.test(frame) && !/node_modules|\bnode:/.test(frame)

/** The first frame of the stack in the application's own code, or else the first of all. Empty without a stack. */
export const findThrowingFrame = ({ message, stack }: Error): string => {
  // the message may quote the stack of another program
  const frames: ReadonlyArray<string> =
    String(stack)
      .replace(message, "")
      .match(/^ +at .*|^\S*@.*/gm) ?? []
  return frames.find(isInApplication) ?? frames[0] ?? ""
}
