/**
 * The SDK's transport over standard input and output, with a reader of our own. The SDK's reader rounds long integers, and closes the connection if a
 * message is too large.
 */
import { type JSONRPCMessage, parseJSONRPCMessage } from "@modelcontextprotocol/server"
import { StdioServerTransport as SdkTransport } from "@modelcontextprotocol/server/stdio"
import { PassThrough, type Readable, type Writable } from "node:stream"
import { Lines, type Long } from "../transport/lines.ts"
import { parse } from "../transport/wire.ts"
import { envelopeOf, maxMessageBytes, type Refusal, tooLarge, tooManyValues } from "./messageSize.ts"

/**
 * The transport over standard input and output, for a gateway that its host starts as a process.
 *
 * Unlike the official SDK's transport, which it extends, it keeps every digit of an integer, and stays open after a message that is too large.
 * Such a message gets a JSON-RPC error. `maxBufferSize` is the limit in bytes, by default 16 MiB. A message may have a million values.
 *
 * @category Serve a host
 * @since 0.1.0
 */
export class StdioServerTransport extends SdkTransport {
  readonly #input: Readable
  readonly #limit: number
  readonly #lines: Lines

  constructor(stdin: Readable = process.stdin, stdout?: Writable, options?: { readonly maxBufferSize?: number }) {
    super(new PassThrough(), stdout)
    this.#input = stdin
    this.#limit = options?.maxBufferSize ?? maxMessageBytes
    this.#lines = new Lines(this.#limit, this.#onLine, this.#onLong)
  }

  override async start(): Promise<void> {
    const input = this.#input
    if (input.readableEnded || input.destroyed) setImmediate(this.#onEnd)
    input.on("error", this.#onError).on("end", this.#onEnd).on("close", this.#onEnd)
    await super.start()
    input.on("data", this.#onData)
  }

  override close(): Promise<void> {
    const input = this.#input
    input.off("data", this.#onData).off("error", this.#onError).off("end", this.#onEnd).off("close", this.#onEnd)
    if (input.listenerCount("data") === 0) input.pause()
    this.#lines.clear()
    return super.close()
  }

  readonly #onData = (chunk: Buffer | string): void => {
    this.#lines.push(Buffer.from(chunk))
  }

  readonly #onError = (error: unknown): void => {
    this.onerror?.(error as Error)
  }

  readonly #onEnd = (): void => {
    this.close().catch(this.#onError)
  }

  readonly #onLine = (line: string): void => {
    const refusal = tooManyValues(line)
    if (refusal !== undefined) return this.#refuse(line.slice(0, 256), line.slice(-256), refusal, false)
    try {
      this.onmessage?.(parseJSONRPCMessage(parse(line)))
    } catch (error) {
      if (error instanceof SyntaxError) this.#refuse(line.slice(0, 256), line.slice(-256), notJson(error), true)
      else this.#onError(error)
    }
  }

  readonly #onLong = ({ first, last }: Long): void => {
    this.#refuse(first, last, tooLarge(this.#limit), false)
  }

  /** If the message answers a question of ours, that question fails instead. `needsId`: a line without an id may be no message at all. */
  #refuse(first: string, last: string, error: Refusal, needsId: boolean): void {
    const { id, isResponse } = envelopeOf(first, last)
    if (id === undefined && needsId) return
    const refusal: JSONRPCMessage = { jsonrpc: "2.0", ...(id === undefined ? {} : { id }), error }
    if (isResponse) this.onmessage?.(refusal)
    else this.send(refusal).catch(this.#onError)
  }
}

const notJson = ({ message }: SyntaxError) => ({ code: -32700, message: `the message cannot be read: ${message}` })
