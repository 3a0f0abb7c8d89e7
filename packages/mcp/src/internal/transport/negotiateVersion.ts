/**
 * Finds out which revisions a process speaks, with the one process.
 *
 * The SDK's client first sends `server/discover`. Older servers do not know it: some exit, and others stay silent. But every server knows `initialize`, or
 * refuses it. So we send `initialize` first, in the envelope of the newest revision, which older servers ignore:
 *
 * - a result means that the server speaks an older revision with us. The client gets it as the answer to its own `initialize`;
 * - a refusal, or a result with a revision that has no `initialize`, means that the server is newer. Only then we send `server/discover`.
 */
import {
  isJSONRPCErrorResponse,
  isJSONRPCRequest,
  isJSONRPCResultResponse,
  type JSONRPCMessage,
  type JSONRPCRequest,
  ProtocolErrorCode,
  SUPPORTED_PROTOCOL_VERSIONS
} from "@modelcontextprotocol/client"
import type { Connection } from "./connection.ts"

/** The client counts its own requests from 0. */
const ownId = 2 ** 31 - 1

/** Errors that refuse `initialize` itself. With any other, an older server says why it cannot begin. */
const refusals = new Set<number>([
  ProtocolErrorCode.InvalidRequest,
  ProtocolErrorCode.MethodNotFound,
  ProtocolErrorCode.InvalidParams,
  ProtocolErrorCode.UnsupportedProtocolVersion
])

/** Does a newer server answer `initialize` like this? */
const isOfNewer = (answer: JSONRPCMessage): boolean =>
  isJSONRPCResultResponse(answer)
    ? !SUPPORTED_PROTOCOL_VERSIONS.includes(String(answer.result.protocolVersion))
    : isJSONRPCErrorResponse(answer) && refusals.has(answer.error.code)

/** Changes `connection.send`. `params`: of `initialize`. */
export const initializeFirst = (connection: Connection, params: JSONRPCRequest["params"]): void => {
  const send = connection.send.bind(connection)
  let hasAsked = false
  /** The answer of an older server to our own `initialize`. */
  let older: JSONRPCMessage | undefined

  const ask = (discover: JSONRPCRequest) => {
    const deliver = connection.onmessage!
    connection.onmessage = (message) => {
      if (!("id" in message) || message.id !== ownId) return deliver(message)
      connection.onmessage = deliver
      if (!isOfNewer(message)) {
        older = message
        const error = { code: ProtocolErrorCode.MethodNotFound, message: "speaks older revisions" }
        deliver({ jsonrpc: "2.0", id: discover.id, error })
      }
      // a broken connection also ends the client's question
      else send(discover).catch(() => {})
    }
    const _meta = discover.params?._meta
    return send({
      jsonrpc: "2.0",
      id: ownId,
      method: "initialize",
      params: { ...params, ...(_meta === undefined ? {} : { _meta }) }
    })
  }

  connection.send = (message, options) => {
    if (isJSONRPCRequest(message) && message.method === "initialize" && older !== undefined) {
      const answer = { ...older, id: message.id }
      queueMicrotask(() => connection.onmessage?.(answer))
      return Promise.resolve()
    }
    if (hasAsked || !isJSONRPCRequest(message) || message.method !== "server/discover") return send(message, options)
    hasAsked = true
    return ask(message)
  }
}
