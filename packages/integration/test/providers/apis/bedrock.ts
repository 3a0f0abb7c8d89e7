/**
 * The responses of Bedrock's Converse API.
 */
import { crc32 } from "node:zlib"

/** One message of Bedrock's binary stream. */
const frameOf = ([event, body]: readonly [string, object]): Buffer => {
  const uint = (value: number) => Buffer.from(value.toString(16).padStart(8, "0"), "hex")
  const withChecksum = (...parts: Array<Buffer>) => Buffer.concat([...parts, uint(crc32(Buffer.concat(parts)))])
  const header = (name: string, value: string) =>
    String.fromCharCode(name.length) + `${name}\x07\0` + String.fromCharCode(value.length) + value
  const headers = Buffer.from(header(":message-type", "event") + header(":event-type", event))
  const payload = Buffer.from(JSON.stringify(body))
  return withChecksum(withChecksum(uint(16 + headers.length + payload.length), uint(headers.length)), headers, payload)
}

/** A response with one text, or with one call without parameters. */
export const bedrockResponse = (
  content: string | { readonly id: string; readonly name: string },
  inputTokens: number
): Response => {
  const isCall = typeof content !== "string"
  const block = { contentBlockIndex: 0 }
  const events = {
    ...(isCall && {
      contentBlockStart: { ...block, start: { toolUse: { toolUseId: content.id, name: content.name } } }
    }),
    contentBlockDelta: { ...block, delta: isCall ? { toolUse: { input: "{}" } } : { text: content } },
    contentBlockStop: block,
    messageStop: { stopReason: isCall ? "tool_use" : "end_turn" },
    metadata: { usage: { inputTokens, outputTokens: 1, totalTokens: inputTokens + 1 } }
  }
  return new Response(Buffer.concat(Object.entries(events).map(frameOf)))
}
