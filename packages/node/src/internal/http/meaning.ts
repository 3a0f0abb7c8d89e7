/**
 * Interprets an answer: what to tell the caller, and whether the request may have changed something.
 *
 * | answer | meaning |
 * | --- | --- |
 * | 2xx | done |
 * | 4xx | nothing happened, except for a 409 to a request with an idempotency key: a request with the same key is still running |
 * | 307, 308 | nothing happened: the request belongs elsewhere |
 * | any other 3xx, 5xx | it may have happened |
 * | a broken connection | nothing happened if there was no connection yet, otherwise it may have |
 */
import { readRetryAfter } from "@toolscope/core/internal/shared/clients"
import { MaybeDone, NotDone, type Reason } from "../../HttpError.ts"
import { type Answer, Broken, TooLarge } from "./exchange.ts"
import { type Prepared, shown } from "./prepare.ts"

export type Meaning = "nothing" | "maybe"

/** Facts about the server that the tool declares. */
export interface Knowledge {
  /** True if we sent an idempotency key. */
  readonly keyed: boolean
  readonly statuses: { readonly [status: number]: Meaning }
  /** The meaning of any error answer, if the contract declares one. */
  readonly answered: Meaning | undefined
}

export const fail = (
  meaning: Meaning,
  request: Pick<Prepared, "method" | "url"> | undefined,
  reason: Reason
): NotDone | MaybeDone => {
  const about = {
    method: request?.method ?? "",
    url: request === undefined ? "" : shown(request.url),
    reason
  }
  return meaning === "nothing" ? new NotDone(about) : new MaybeDone(about)
}

/** The error of a request without an answer. */
export const ofBroken = (request: Prepared, why: Broken | TooLarge, limit: number): NotDone | MaybeDone => {
  if (why instanceof TooLarge) return fail("maybe", request, { _tag: "TooLarge", status: why.status, limit })
  const { code, connected, detail } = why
  return connected
    ? fail("maybe", request, { _tag: "AnswerLost", code, detail })
    : fail("nothing", request, { _tag: "NotConnected", code, detail })
}

/** The error of an unsuccessful answer. */
export const ofStatus = (
  request: Prepared,
  { body, headers, status }: Answer,
  { answered, keyed, statuses }: Knowledge
): NotDone | MaybeDone => {
  const [meaning, reason] = read(request, { status, headers, body }, keyed)
  // a 303 often follows a POST that has succeeded, and a request that is still running may yet succeed
  const isError = status >= 400 && reason._tag !== "StillRunning"
  return fail(statuses[status] ?? (isError || answered === "maybe" ? answered : undefined) ?? meaning, request, reason)
}

const read = (
  { url }: Prepared,
  { body: bytes, headers, status }: Answer,
  keyed: boolean
): readonly [Meaning, Reason] => {
  const text = textOf(bytes).slice(0, maxBody)
  const body = text === "" ? {} : { body: text }
  const millis = readRetryAfter(headers, Date.now())
  const later = millis === undefined ? {} : { retryAfterMillis: millis }
  if (status < 400) {
    const elsewhere = status === 307 || status === 308
    return [elsewhere ? "nothing" : "maybe", { _tag: "Redirected", status, ...locationOf(headers.location, url) }]
  }
  if (status >= 500) return ["maybe", { _tag: "ServerFailed", status, ...body, ...later }]
  if (status === 429) return ["nothing", { _tag: "TooManyRequests", status, ...body, ...later }]
  if (status === 408) return ["nothing", { _tag: "Refused", status, ...body, ...later }]
  if (status === 409 && keyed) return ["maybe", { _tag: "StillRunning", status, ...body, ...later }]
  if (status === 422 && keyed) return ["nothing", { _tag: "KeyReused", status, ...body }]
  return ["nothing", { _tag: "Refused", status, ...body }]
}

const locationOf = (location: string | undefined, url: URL): { readonly location?: string } => {
  if (location === undefined) return {}
  const target = URL.parse(location, url.href)
  return { location: target === null ? location : shown(target) }
}

/** The most characters of a body that an error keeps. */
const maxBody = 2_000

export const textOf = (bytes: Buffer): string => new TextDecoder().decode(bytes)

/** True if a further attempt may succeed. */
export const isPassing = (reason: Reason): boolean =>
  reason._tag === "Refused" ? reason.status === 408 : passing.has(reason._tag)
const passing = new Set<Reason["_tag"]>([
  "NotConnected",
  "AnswerLost",
  "StillRunning",
  "TooManyRequests",
  "ServerFailed"
])
