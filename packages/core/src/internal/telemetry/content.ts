/**
 * What a span may show of a call: no secret, and no field that a schema strips.
 *
 * `spec.edit` holds the parameters with which a person has approved the call, if they differ from the plan's.
 * `sanitize` turns any value into JSON.
 */
import * as codec from "../data/json/codec.ts"
import { hasWriteOnlyValues } from "../data/secrets/shownParameters.ts"
import { isRecord, sanitize } from "../data/json/json.ts"
import { maskedParams } from "../plan/encode.ts"
import type { CallSpec } from "../plan/node.ts"
import { errorEncoder } from "../report/summary.ts"

/** Keeps the keys that both forms have, and hides each value in which they differ: either form may be the one that masks it. */
const intersectMasked = (given: unknown, decoded: unknown): unknown => {
  if (Array.isArray(given)) return given.map((item, i) => intersectMasked(item, Object(decoded)[i]))
  if (!isRecord(given) || !isRecord(decoded)) return given === decoded ? given : "<redacted>"
  const sharedFields = Object.entries(given).filter(([key]) => Object.hasOwn(decoded, key))
  return Object.fromEntries(sharedFields.map(([key, value]) => [key, intersectMasked(value, decoded[key])]))
}

const visibleParamsOf = (spec: CallSpec): unknown => {
  const { parameters } = spec.tool
  const { isStandardSchema } = codec.of(parameters)
  if (isStandardSchema && !hasWriteOnlyValues(parameters)) return spec.params
  const masked = spec.edit === undefined ? maskedParams(spec) : codec.maskedJsonOf(spec.edit)
  // only the output of a Standard Schema is stripped, but a transform may have moved a secret in it
  return isStandardSchema ? intersectMasked(sanitize(masked), sanitize(spec.params)) : masked
}

export const showParams = (spec: CallSpec): string => JSON.stringify(sanitize(visibleParamsOf(spec)))

export const showResult = (result: codec.Encoded): string => JSON.stringify(sanitize(codec.maskedJsonOf(result)))

/** A tracer prints the message and the stack of an `Error`, but every field of other values. */
export const showError = ({ tool }: CallSpec, error: unknown): unknown =>
  error instanceof Error ? error : errorEncoder(tool)(error)
