/**
 * Keeps results within the size that hosts accept: their SDKs close the connection at 10 MiB. A larger text is cut, and the host can read the rest with a
 * tool that appears once there is something to read.
 */
import {
  type CallToolResult,
  type ContentBlock,
  ProtocolError,
  ProtocolErrorCode,
  type Tool as Listed
} from "@modelcontextprotocol/server"
import { randomUUID } from "node:crypto"

export const readRest = "read_result"

/** Bytes of a result as JSON. */
const maxBytes = 4 * 1024 * 1024
/** Characters of a text that is cut, and of each further part. */
const part = 250_000
/** Characters of all results that we keep for later. */
const maxKept = 64 * 1024 * 1024

const succeeded =
  "The call succeeded: do not repeat it. This result is marked as an error only because its structured content is too large to send."

export const restTool: Listed = {
  name: readRest,
  title: "Read the rest of a large result",
  description:
    "Continues a result that was too large to be shown at once. The result names its id and the next offset.",
  inputSchema: {
    type: "object",
    properties: { id: { type: "string" }, offset: { type: "integer", minimum: 0 } },
    required: ["id", "offset"]
  },
  annotations: { readOnlyHint: true, openWorldHint: false }
}

export class Rest {
  /** Has any result been cut? */
  isNeeded = false
  private readonly onFirst: () => void
  private readonly texts = new Map<string, string>()

  /** `onFirst`: called when the first result was cut. */
  constructor(onFirst: () => void) {
    this.onFirst = onFirst
  }

  /** `needsStructure`: the tool has an output schema, which a cut result could not match. */
  fit(result: CallToolResult, needsStructure: boolean): CallToolResult {
    if (bytesOf(result) <= maxBytes) return result
    const said = result.content.flatMap((one) => (one.type === "text" ? [one.text] : [])).join("\n")
    const json = result.structuredContent === undefined ? "" : JSON.stringify(result.structuredContent)
    const whole = said === "" ? json : said
    const text = whole.length > part ? this.partOf(this.keep(whole), whole, 0) : whole
    const content: Array<ContentBlock> = text === "" ? [] : [{ type: "text", text }]
    const fits = json !== "" && json.length <= part
    // most servers repeat structured content as text
    if (json !== "" && !fits && withoutSpace(whole) !== withoutSpace(json)) {
      content.push(this.leftOut("structured content", json))
    }
    let left = maxBytes - 4 * part
    for (const one of result.content) {
      if (one.type === "text") continue
      const bytes = bytesOf(one)
      if (bytes > left) content.push(this.leftOut(one.type, JSON.stringify(one)))
      else {
        left -= bytes
        content.push(one)
      }
    }
    const isError = result.isError === true || (needsStructure && !fits)
    if (isError && result.isError !== true) content.unshift({ type: "text", text: succeeded })
    return {
      content,
      ...(fits ? { structuredContent: result.structuredContent } : {}),
      ...(isError ? { isError } : {})
    }
  }

  read({ id, offset }: { readonly id?: unknown; readonly offset?: unknown }): CallToolResult {
    const whole = this.texts.get(String(id))
    const at = Number(offset ?? 0)
    const fault =
      whole === undefined
        ? `there is no result ${JSON.stringify(id)} any more: repeat the call if it only reads, and ask for less`
        : !Number.isInteger(at) || at < 0 || at >= whole.length
          ? `offset must be between 0 and ${whole.length - 1}`
          : undefined
    if (fault !== undefined) return { content: [{ type: "text", text: fault }], isError: true }
    return { content: [{ type: "text", text: this.partOf(String(id), whole!, at) }] }
  }

  private leftOut(what: string, json: string): ContentBlock {
    const first = JSON.stringify({ id: this.keep(json), offset: 0 })
    const text = `[left out, because it is too large: ${what}, ${Buffer.byteLength(json)} bytes. Read it as JSON with the tool ${readRest}: ${first}]`
    return { type: "text", text }
  }

  private partOf(id: string, whole: string, from: number): string {
    const to = from + part
    if (to >= whole.length) return whole.slice(from)
    const next = JSON.stringify({ id, offset: to })
    return `${whole.slice(from, to)}\n[cut: characters ${from} to ${to} of ${whole.length}. Read on with the tool ${readRest}: ${next}]`
  }

  private keep(text: string): string {
    // hosts that share a gateway must not guess the results of others
    const id = randomUUID()
    this.texts.set(id, text)
    let kept = 0
    for (const [old, { length }] of [...this.texts].reverse()) {
      kept += length
      if (kept > maxKept && old !== id) this.texts.delete(old)
    }
    if (!this.isNeeded) {
      this.isNeeded = true
      this.onFirst()
    }
    return id
  }
}

/** Refuses an answer that is no result of a tool and would close the connection. */
export const checkSize = <A>(answer: A): A => {
  const bytes = bytesOf(answer)
  if (bytes <= 2 * maxBytes) return answer
  const message = `the answer has ${bytes} bytes, and hosts accept at most ${2 * maxBytes}: ask for less`
  throw new ProtocolError(ProtocolErrorCode.InternalError, message)
}

/** Cuts the data of a log message that would close the connection. */
export const fitLog = <A extends { readonly data?: unknown }>(said: A): A => {
  const bytes = bytesOf(said)
  if (bytes <= maxBytes) return said
  const text = typeof said.data === "string" ? said.data : JSON.stringify(said.data ?? null)
  return { ...said, data: `${text.slice(0, part)}\n[cut: the log message has ${bytes} bytes]` }
}

const withoutSpace = (text: string): string => text.replace(/\s+/g, "")

const bytesOf = (json: unknown): number => Buffer.byteLength(JSON.stringify(json))
