/**
 * Proves that a request has never left, because its client could not connect.
 *
 * A client that retries also fails to connect after its service has acted and crashed, and some do not say that they have
 * retried, such as those of Stripe and OpenAI. So every error around that of the socket must be of a known client, or
 * a mere wrapper. Every function here throws if its error refuses to be read.
 */
import { isObject } from "effect/Predicate"
import { type Fields, isPlainObject, wasResent } from "./clientShapes.ts"
import { listMeanings, unreachableCodes } from "./serviceCodes.ts"

/** `fetch`, Effect's `HttpClient`, axios, got, ky, gaxios and Octokit send a write once, or count their retries. */
const isFromKnownClient = (error: Fields): boolean =>
  (error instanceof TypeError && error.message === "fetch failed") ||
  error["_tag"] === "TransportError" ||
  error["isAxiosError"] === true ||
  (["RequestError", "NetworkError", "HttpError"].includes(String(error["name"])) && "request" in error) ||
  Symbol.for("gaxios-gaxios-error") in error

/** The error of a socket, as `pg` and `mysql2` pass it on. Nodemailer replaces its code. */
const hasFailedToConnect = ({ syscall }: Fields): boolean => ["connect", "getaddrinfo"].includes(String(syscall))

/** A tagged or plain error that adds no doubt of its own. Any other class may be that of a client. A failed fan-out names only one of its calls. */
const isWrapper = (error: Fields): boolean => {
  const isPlain = error.constructor === Error || error instanceof AggregateError || isPlainObject(error)
  return (isPlain || "_tag" in error) && !("report" in error) && !listMeanings(error).includes("lost")
}

const listInnerErrors = ({ cause, error, errors, reason }: Fields): ReadonlyArray<unknown> =>
  Array.isArray(errors) ? errors : [[reason, cause, error].find(isObject)]

const maxDepth = 10

const isUnsent = (error: unknown, isInsideClient: boolean, depth: number): boolean => {
  if (!isObject(error) || depth > maxDepth || wasResent(error)) return false
  const isOfClient = isFromKnownClient(error)
  if ((isInsideClient || isOfClient) && unreachableCodes.has(error["code"])) return true
  if (error.constructor === Error && hasFailedToConnect(error)) return true
  if (!isOfClient && !isWrapper(error)) return false
  const innerErrors = listInnerErrors(error)
  return innerErrors.length > 0 && innerErrors.every((one) => isUnsent(one, isInsideClient || isOfClient, depth + 1))
}

export const hasNeverConnected = (error: unknown): boolean => isUnsent(error, /* isInsideClient */ false, 0)
