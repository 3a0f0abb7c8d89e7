/**
 * Says what the log keeps of a client's error or response: its plain data, which a replayed job may read, without
 * requests, sockets and credentials. The service's own answer may still hold a secret, such as Stripe's `client_secret`.
 * So the result is marked, and `clientObjects.ts` reduces it again whenever it is shown.
 */
import { isObject } from "effect/Predicate"
import { bodies, essentials, isBody, isLabel, pick } from "./clientObjects.ts"
import { type Fields, isHttpMessage, isInstance, listHeaders, marks, wasResent } from "./clientShapes.ts"

const ofRequest =
  /^(?:config|options|req|request(?!.?id$).*|socket|agent|client|connection.*|ur[il]|.*command|cmd|.*args|env|sql|query|param(?:eter)?s|_.*)$/i

const mayBeCredential = /auth(?!or$)|cookie|passw|credential|key|secret|token|session|jwt|sign(?!al)|canonical/i

/** These only look like credentials. */
const harmless =
  /^(?:www-authenticate|idempotency-key|key(?:Pattern|Value)|.*ratelimit.*|.*(?:page|continuation).?token)$/i

const isCredential = (name: string): boolean => mayBeCredential.test(name) && !harmless.test(name)

/** Deeper down the data is mostly the service's, so only the names of a client's own credentials count. */
const isOwnCredential = (name: string): boolean =>
  /^(?:auth|authorization|cookie|pass(?:word)?|credentials|connection.?string|(?:api|secret|private).?key|(?:access|auth)?.?token)$/i.test(
    name
  )

const keepHeaders = (headers: unknown): Fields =>
  Object.fromEntries(listHeaders(headers).filter(([name]) => !isCredential(name)))

const keepValue = (value: unknown, above: ReadonlyArray<unknown>): unknown => {
  if (above.includes(value) || typeof value === "function") return undefined
  if (value instanceof Error || value instanceof Date) return value
  if (Array.isArray(value)) return value.map((item) => keepValue(item, [...above, value]))
  if (isInstance(value) || isHttpMessage(value)) return undefined
  return isObject(value) ? keepFields(value, isOwnCredential, [...above, value]) : value
}

const keepFields = (fields: Fields, drops: (name: string) => boolean, above: ReadonlyArray<unknown>): Fields =>
  Object.fromEntries(
    Object.entries(fields).flatMap(([name, value]) => {
      if (drops(name) || /^(?:raw|request).?headers$/i.test(name)) return []
      const kept = /headers$/i.test(name) && isObject(value) ? keepHeaders(value) : keepValue(value, above)
      return kept === undefined ? [] : [[name, kept]]
    })
  )

/** A body stays whole, as the value of a success does. */
const keepAnswer = (fields: Fields): Fields => ({
  ...essentials(fields),
  ...pick(fields, bodies, isBody),
  ...(wasResent(fields) && { [marks.resent]: true })
})

export const keepResponse = (response: Fields): Fields => ({
  ...keepAnswer(response),
  ...pick(response, ["data", "body"], (body) => ArrayBuffer.isView(body)),
  ...pick(response, ["ok", "statusText", "statusMessage"], (one) => isLabel(one) || typeof one === "boolean"),
  headers: keepHeaders(response["headers"]),
  [marks.response]: true
})

export const keepError = (error: Fields): Fields => {
  const { $metadata, command, response } = error
  return {
    ...keepFields(error, (name) => ofRequest.test(name) || isCredential(name), [error]),
    ...keepAnswer(error),
    ...(isObject($metadata) && { $metadata: keepValue($metadata, []) }),
    // the name of an SMTP command, without arguments
    ...(typeof command === "string" && /^[A-Z]{4}(?: [A-Z]+)?$/.test(command) && { command }),
    ...(isObject(response) && { response: keepResponse(response) }),
    [marks.error]: true
  }
}
