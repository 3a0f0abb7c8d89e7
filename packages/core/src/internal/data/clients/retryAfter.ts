/** Reads the pause that a service asks for. */
import * as Duration from "effect/Duration"
import { isObject } from "effect/Predicate"
import { listCauses, listHeaderEntries, readHeaders } from "./clientShapes.ts"

/** An HTTP date is in GMT, even in the format that does not say so. Some services write ISO 8601. */
const parseDate = (text: string): number | undefined => {
  const isIso = /^\d{4}-\d\d-\d\dT/.test(text)
  if (!isIso && !/^[A-Z][a-z]+,? /.test(text)) return undefined
  const timeMillis = Date.parse(isIso || text.endsWith("GMT") ? text : `${text} GMT`)
  return Number.isNaN(timeMillis) ? undefined : timeMillis
}

const parseMillis = (text: string, unitMillis: number): number | undefined =>
  /^\d+(\.\d+)?$/.test(text) ? Math.min(Math.ceil(Number(text) * unitMillis), Number.MAX_SAFE_INTEGER) : undefined

/**
 * Reads `Retry-After` as milliseconds from now. The field holds seconds, perhaps with a fraction, or a date (RFC 9110,
 * 10.2.3). A date is compared with the clock of the server, if the response has a `Date`.
 */
export const readRetryAfter = (headers: unknown, now: number): number | undefined => {
  const entries = listHeaderEntries(headers)
  const readHeader = (wanted: string): string => {
    const value = entries.find(([name]) => name.toLowerCase() === wanted)?.[1]
    return typeof value === "string" || typeof value === "number" ? String(value).trim() : ""
  }
  const text = readHeader("retry-after")
  if (text === "") return parseMillis(readHeader("retry-after-ms"), 1)
  const timeMillis = parseDate(text)
  return timeMillis === undefined
    ? parseMillis(text, 1_000)
    : Math.max(0, timeMillis - (parseDate(readHeader("date")) ?? now))
}

/** The longest `Retry-After` in a client's error and its causes, or 0. */
export const findRetryAfter = (error: unknown, now: number): number => {
  try {
    const causes = listCauses(error).filter(isObject)
    return Math.max(0, ...causes.map((fields) => readRetryAfter(readHeaders(fields), now) ?? 0))
  } catch {
    // no client throws an error that refuses to be read
    return 0
  }
}

const findPauseField = (error: unknown, depth: number): number => {
  if (typeof error !== "object" || error === null || depth > 2) return 0
  const { reason, retryAfter, retryAfterMillis: millis } = error as { readonly [key: string]: unknown }
  if (typeof millis === "number" && millis > 0) return millis
  if (Duration.isDuration(retryAfter)) return Duration.toMillis(retryAfter)
  return findPauseField(reason ?? ("error" in error ? error.error : undefined), depth + 1)
}

/** An error may have copied the header's value into its field `retryAfter`. */
const findCopiedHeader = (error: unknown, now: number): number =>
  Math.max(
    0,
    ...listCauses(error).map((cause) =>
      isObject(cause) ? (readRetryAfter({ "retry-after": cause["retryAfter"] }, now) ?? 0) : 0
    )
  )

/** The pause in a field of the error, or else in a `Retry-After`, or 0. */
export const findRequestedPause = (error: unknown, now: number): number => {
  try {
    return findPauseField(error, 0) || findRetryAfter(error, now) || findCopiedHeader(error, now)
  } catch {
    // an application's error may have a getter that throws
    return 0
  }
}
