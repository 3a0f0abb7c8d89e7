/**
 * Reads the message of a host over HTTP, so that the SDK does not: it would round long integers.
 */
import { ProtocolErrorCode, readRequestBody } from "@modelcontextprotocol/server"
import { parse } from "../transport/wire.ts"
import { maxMessageBytes, tooLarge, tooManyValues } from "./messageSize.ts"

/** The option with which the SDK takes a message that has been read. Only a POST has one. */
export interface Body {
  readonly parsedBody?: unknown
}

/** Returns the message, or the response that refuses it. */
export const readBody = async (request: Request): Promise<Body | Response> => {
  if (request.method !== "POST") return {}
  try {
    const body = await readRequestBody(request, maxMessageBytes)
    if (body.tooLarge) return refusal(413, tooLarge(maxMessageBytes))
    const error = tooManyValues(body.text)
    return error === undefined ? { parsedBody: parse(body.text) } : refusal(413, error)
  } catch (error) {
    const message = `Parse error: ${error instanceof Error ? error.message : String(error)}`
    return refusal(400, { code: ProtocolErrorCode.ParseError, message })
  }
}

const refusal = (status: number, error: object): Response =>
  Response.json({ jsonrpc: "2.0", id: null, error }, { status })
