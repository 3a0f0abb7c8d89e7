/**
 * Refuses sampling, and roots for a server that gets none (`server/roots.ts`), in words that name the cause. Pure.
 */
import { ProtocolError, ProtocolErrorCode } from "@modelcontextprotocol/client"
import { isObject } from "effect/Predicate"
import * as Result from "effect/Result"

const features = [
  {
    capability: "sampling",
    method: "sampling/createMessage",
    refusal:
      "Toolscope does not support sampling: give the server a model of its own, or connect it to the host directly"
  },
  {
    capability: "roots",
    method: "roots/list",
    refusal: `Toolscope does not support roots: name the folders in the server's arguments. Only a gateway over stdio passes on those of its host, to a server with "toolscope": { "roots": true }`
  }
]

/** Why we refuse this request of a server. `undefined` if it concerns neither sampling nor roots. */
export const unsupportedMethod = (method: string): string | undefined =>
  features.find((feature) => feature.method === method)?.refusal

/** Sentences to append to the JSON-RPC error with which a server of 2026-07-28 demands sampling or roots. Empty for any other value. */
const adviceOn = (error: unknown): string => {
  if (!isObject(error) || error.code !== ProtocolErrorCode.MissingRequiredClientCapability) return ""
  const required = isObject(error.data) ? error.data.requiredCapabilities : undefined
  const missing = features.filter(({ capability }) => isObject(required) && capability in required)
  return missing.map(({ refusal }) => `. ${refusal}`).join("")
}

/** Over HTTP that error arrives as the body of a refusal. */
export const adviceOnBody = (body: string): string => {
  const json = Result.getOrUndefined(Result.try((): unknown => JSON.parse(body)))
  return adviceOn(isObject(json) ? json.error : undefined)
}

/** Adds our reason to that error, and returns other errors unchanged. */
export const explained = (error: unknown): unknown => {
  const advice = adviceOn(error)
  return advice !== "" && error instanceof ProtocolError
    ? ProtocolError.fromError(error.code, error.message + advice, error.data)
    : error
}
