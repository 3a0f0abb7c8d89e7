/**
 * The limits on a message from a host, and their refusals.
 */
import { ProtocolErrorCode } from "@modelcontextprotocol/server"

export const maxMessageBytes: number = 16 * 1024 * 1024

/** A short value such as `{}` takes twenty times its size in memory, so the limit on bytes is not enough. */
const maxValues = 1_000_000

export interface Refusal {
  readonly code: number
  readonly message: string
}

/** Refuses a message with too many values, before it is parsed. Each value but the first follows a comma or a bracket. */
export const tooManyValues = (text: string): Refusal | undefined => {
  if (text.length <= maxValues) return undefined
  let values = 0
  let isInString = false
  for (let i = 0; i < text.length; i++) {
    const char = text[i]
    if (char === "\\") i++
    else if (char === '"') isInString = !isInString
    else if (!isInString && (char === "," || char === "[" || char === "{")) values++
  }
  return values > maxValues ? tooLarge(maxValues, "values") : undefined
}

export const tooLarge = (limit: number, unit = "bytes"): Refusal => ({
  code: ProtocolErrorCode.InvalidRequest,
  message: `the message is too large: the gateway accepts at most ${limit} ${unit}. Nothing was started: send less at a time`
})

const scalar = String.raw`(?:"[^"\\]*"|-?\d+)`
const member = String.raw`"\w+"\s*:\s*${scalar}`
const atStart = new RegExp(String.raw`^\s*\{(?:\s*${member}\s*,)*?\s*"id"\s*:\s*(${scalar})\s*,`)
const atEnd = new RegExp(String.raw`,\s*"id"\s*:\s*(${scalar})(?:\s*,\s*${member})*\s*\}\s*$`)
const response = new RegExp(String.raw`^\s*\{(?:\s*${member}\s*,)*\s*"(?:result|error)"\s*:`)

/** Reads the two ends of a message that we have not kept. Hosts write the id before or after the parameters. */
export const envelopeOf = (
  first: string,
  last: string
): { readonly id: string | number | undefined; readonly isResponse: boolean } => {
  const [, id] = atStart.exec(first) ?? atEnd.exec(last) ?? []
  return {
    id: id === undefined ? undefined : id.startsWith('"') ? id.slice(1, -1) : Number(id),
    isResponse: response.test(first)
  }
}
