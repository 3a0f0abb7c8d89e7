/**
 * Many servers write `null` for an optional field that they leave out. The SDK's schemas refuse that, so we drop such fields from every
 * message before the SDK reads it.
 */
import { JSONRPCMessageSchema } from "@modelcontextprotocol/core"
import { maxJsonValues } from "@toolscope/core/internal/shared/platform"
import { findTooManyValues, Lost, TooLarge } from "./connection.ts"
import { edgesOf, idOf, Lines, type Long } from "./lines.ts"
import { marked, mayHaveLongInteger, parse } from "./wire.ts"

/** Fields whose content belongs to tools and people: `null` is a value there. */
const foreign = new Set(["structuredContent", "_meta", "data", "arguments", "default", "const", "enum", "examples"])
/** In a JSON Schema, `null` is also a value of these themselves. */
const nullable = new Set(["default", "const"])
/** Deeper messages are refused anyway, and would exhaust the stack here. */
const maxDepth = 500
/** Progress renews a call's timeout, so only this ends a reply that sends nothing else. */
const maxNotificationBytes = 128 * 2 ** 20

const withoutNulls = (json: unknown, depth: number): unknown => {
  if (typeof json !== "object" || json === null || depth > maxDepth) return json
  if (Array.isArray(json)) return json.map((item) => withoutNulls(item, depth + 1))
  return Object.fromEntries(
    Object.entries(json)
      .filter(([key, value]) => value !== null || nullable.has(key))
      .map(([key, value]) => [key, foreign.has(key) ? value : withoutNulls(value, depth + 1)])
  )
}

/** Parses a message; a field that is `null` counts as absent. */
export const parseMessage = (text: string): unknown => {
  const json = parse(text)
  return text.includes("null") ? withoutNulls(json, 0) : json
}

/** The SDK parses the result again, so long integers are marked. */
const rewritten = (text: string): string => {
  if (!text.includes("null") && !mayHaveLongInteger(text)) return text
  try {
    return JSON.stringify(marked(parseMessage(text)))
  } catch {
    // the SDK reports what is not JSON
    return text
  }
}

/** The id of the request that this event answers, if the SDK cannot read the event and would skip it. */
const unreadId = (data: string): number | undefined => {
  if (!data.includes('"jsonrpc"')) return undefined
  try {
    const json = JSON.parse(data) as object
    if ("method" in json || JSONRPCMessageSchema.safeParse(json).success) return undefined
  } catch {
    // the id may still be readable
  }
  return idOf({ first: data, last: data })
}

/** The SDK would ignore such a response, and its request would wait until it times out. */
const isErrorWithoutId = (text: string): boolean => {
  try {
    const json = (text.includes('"error"') ? JSON.parse(text) : {}) as object
    return "jsonrpc" in json && "error" in json && !("id" in json)
  } catch {
    return false
  }
}

/**
 * The same for the body of an HTTP response: a stream has a message in each `data:` line, any other body is one message. A message of more than `limit` bytes
 * ends the body, unless other requests share the stream. `onUnread` reports an answer that will never reach the SDK, with the id of its request if the answer names one.
 */
export const messagesOf = (
  stream: "none" | "own" | "shared",
  limit: number,
  onUnread: (error: Lost | TooLarge, id?: number) => void
): TransformStream<Uint8Array, Uint8Array> => {
  const isStream = stream !== "none"
  const chunks: Array<Uint8Array> = []
  let size = 0
  let totalBytes = 0
  let lines: Lines
  /** Ends the body. Only a body of its own belongs to one request. */
  const refuseBody = (error: TooLarge): never => {
    if (stream !== "shared") onUnread(error)
    throw error
  }
  return new TransformStream({
    start: (controller) => {
      const event: Array<string> = []
      let eventLength = 0
      const refuseLine = (error: TooLarge, { first, last }: Pick<Long, "first" | "last">) => {
        const id = idOf({ first: first.replace(/^data:/, ""), last })
        if (id === undefined || stream === "own") refuseBody(error)
        else onUnread(error, id)
      }
      const onLine = (line: string) => {
        const error = findTooManyValues(line)
        if (error !== undefined) return refuseLine(error, edgesOf(line))
        const isEndOfEvent = line === "" || line === "\r"
        const isData = line.startsWith("data:")
        // An event may have any number of lines, and the SDK keeps them all until its end.
        if (isData && event.length > 0 && (eventLength > limit || event.length > maxJsonValues()))
          refuseBody(new TooLarge(limit))
        const data = isData ? rewritten(line.slice(5)) : undefined
        controller.enqueue(Buffer.from(data === undefined ? `${line}\n` : `data:${data}\n`))
        if (data !== undefined) event.push(data)
        eventLength = isEndOfEvent ? 0 : eventLength + line.length
        const id = isEndOfEvent ? unreadId(event.splice(0).join("\n")) : undefined
        if (id !== undefined) onUnread(new Lost("it is not valid JSON-RPC"), id)
      }
      lines = new Lines(stream === "shared" ? limit : Infinity, onLine, (long) => refuseLine(new TooLarge(limit), long))
    },
    transform: (chunk) => {
      const end = isStream ? chunk.lastIndexOf(10) : -1
      size = end === -1 ? size + chunk.length : chunk.length - end
      totalBytes += chunk.length
      if (size > limit && stream !== "shared") refuseBody(new TooLarge(limit))
      if (stream === "own" && totalBytes > limit + maxNotificationBytes)
        refuseBody(new TooLarge(limit + maxNotificationBytes))
      if (isStream) lines.push(Buffer.from(chunk))
      else chunks.push(chunk)
    },
    flush: (controller) => {
      if (isStream) return
      const body = Buffer.concat(chunks).toString("utf8")
      const error = findTooManyValues(body)
      if (error !== undefined) refuseBody(error)
      const text = rewritten(body)
      if (isErrorWithoutId(text)) onUnread(new Lost("it is an error without the id of its request"))
      controller.enqueue(Buffer.from(text))
    }
  })
}
