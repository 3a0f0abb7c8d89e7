/**
 * An agent calls its model as a tool, and the answer repeats the parameters of the calls that it asks for. No schema marks the secrets in that
 * copy, and an invalid call fits no schema at all. So reports mask those parameters whole: the next plan shows them, without their secrets.
 */
import { isObject } from "effect/Predicate"

/** Recognises an answer by its shape, because the logs of earlier releases have no mark for it. */
const isAnswer = (json: unknown): boolean =>
  isObject(json) && ["calls", "isMeasured", "messages"].every((key) => key in json)

const withoutParams = (json: unknown): unknown => {
  if (Array.isArray(json)) return json.map(withoutParams)
  if (!isObject(json)) return json
  return Object.fromEntries(
    Object.entries(json).map(([key, value]) => [
      key,
      // `exact` holds the same parameters as JSON text
      key === "params" || key === "exact" ? "<redacted>" : withoutParams(value)
    ])
  )
}

/** Returns the value of any other tool unchanged. */
export const maskModelAnswer = (tool: string | undefined, json: unknown): unknown =>
  tool === "model" && isAnswer(json) ? withoutParams(json) : json
