/**
 * Says what the log keeps of a client's error or response: its plain data, which a replayed job may read, without
 * requests, sockets and credentials. The service's own answer may still hold a secret, such as Stripe's `client_secret`.
 * So the result is marked, and `clientObjects.ts` reduces it again whenever it is shown.
 */
import { isObject } from "effect/Predicate"
import { bodyFieldNames, essentialFields, isBody, isStringOrNumber, pick } from "./clientObjects.ts"
import {
  type Fields,
  isHttpMessage,
  isClassInstance,
  listHeaderEntries,
  clientMarkKeys,
  wasResent
} from "./clientShapes.ts"

/** The names of fields that describe the request or its connection. */
const requestFieldName =
  /^(?:config|options|req|request(?!.?id$).*|socket|agent|client|connection.*|ur[il]|.*command|cmd|.*args|env|sql|query|param(?:eter)?s|_.*)$/i

const credentialLikeName = /auth(?!or$)|cookie|passw|credential|key|secret|token|session|jwt|sign(?!al)|canonical/i

/** These only look like credentials. */
const harmlessName =
  /^(?:www-authenticate|idempotency-key|key(?:Pattern|Value)|.*ratelimit.*|.*(?:page|continuation).?token)$/i

const isCredential = (name: string): boolean => credentialLikeName.test(name) && !harmlessName.test(name)

/** Deeper down the data is mostly the service's, so only the names of a client's own credentials count. */
const isClientCredential = (name: string): boolean =>
  /^(?:auth|authorization|cookie|pass(?:word)?|credentials|connection.?string|(?:api|secret|private).?key|(?:access|auth)?.?token)$/i.test(
    name
  )

const storableHeaders = (headers: unknown): Fields =>
  Object.fromEntries(listHeaderEntries(headers).filter(([name]) => !isCredential(name)))

const storableValue = (value: unknown, ancestors: ReadonlyArray<unknown>): unknown => {
  if (ancestors.includes(value) || typeof value === "function") return undefined
  if (value instanceof Error || value instanceof Date) return value
  if (Array.isArray(value)) return value.map((item) => storableValue(item, [...ancestors, value]))
  if (isClassInstance(value) || isHttpMessage(value)) return undefined
  return isObject(value) ? storableFields(value, isClientCredential, [...ancestors, value]) : value
}

const storableFields = (
  fields: Fields,
  shouldDrop: (name: string) => boolean,
  ancestors: ReadonlyArray<unknown>
): Fields =>
  Object.fromEntries(
    Object.entries(fields).flatMap(([name, value]) => {
      if (shouldDrop(name) || /^(?:raw|request).?headers$/i.test(name)) return []
      const storable =
        /headers$/i.test(name) && isObject(value) ? storableHeaders(value) : storableValue(value, ancestors)
      return storable === undefined ? [] : [[name, storable]]
    })
  )

/** The service's answer. Its body stays whole, as the value of a success does. */
const storableAnswer = (fields: Fields): Fields => ({
  ...essentialFields(fields),
  ...pick(fields, bodyFieldNames, isBody),
  ...(wasResent(fields) && { [clientMarkKeys.resent]: true })
})

export const storableResponse = (response: Fields): Fields => ({
  ...storableAnswer(response),
  ...pick(response, ["data", "body"], (body) => ArrayBuffer.isView(body)),
  ...pick(
    response,
    ["ok", "statusText", "statusMessage"],
    (value) => isStringOrNumber(value) || typeof value === "boolean"
  ),
  headers: storableHeaders(response["headers"]),
  [clientMarkKeys.response]: true
})

export const storableError = (error: Fields): Fields => {
  const { $metadata, command, response } = error
  return {
    ...storableFields(error, (name) => requestFieldName.test(name) || isCredential(name), [error]),
    ...storableAnswer(error),
    ...(isObject($metadata) && { $metadata: storableValue($metadata, []) }),
    // the name of an SMTP command, without arguments
    ...(typeof command === "string" && /^[A-Z]{4}(?: [A-Z]+)?$/.test(command) && { command }),
    ...(isObject(response) && { response: storableResponse(response) }),
    [clientMarkKeys.error]: true
  }
}
