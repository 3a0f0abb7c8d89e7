/**
 * The limit on a message from a host, and its refusal.
 */
import { ProtocolErrorCode } from "@modelcontextprotocol/server"

export const maxMessageBytes: number = 16 * 1024 * 1024

export const tooLarge = (limit: number): { readonly code: number; readonly message: string } => ({
  code: ProtocolErrorCode.InvalidRequest,
  message: `the message is too large: the gateway accepts at most ${limit} bytes. Nothing was started: send less at a time`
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
