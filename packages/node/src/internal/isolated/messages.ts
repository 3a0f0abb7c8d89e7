/**
 * The messages between us and the process or worker of a tool. Each is a JSON text. In a pipe, each is one line.
 *
 * | from us | |
 * | --- | --- |
 * | `call` | run the function with these parameters; sent once, after `ready` |
 * | `stop` | abort its signal with this reason |
 *
 * | to us | |
 * | --- | --- |
 * | `ready`, `unusable` | the module is loaded and exports the function · or not, with the reason; no function has run |
 * | `value`, `notJson` | the function returned this value, or none · a value that is not JSON |
 * | `error` | the function threw, rejected, or failed with this error |
 * | `died` | the Effect that the function returned died |
 * | `stopped` | the function ended because of the stop, so there is no answer |
 */
import type { Json } from "effect/Schema"

/** Identifies the attempt for which the function runs. */
export interface Identity {
  readonly runId: string
  readonly epoch: number
  readonly call: string
  readonly attempt: number
  readonly idempotencyKey: string
  /**
   * `idempotencyKey` as a UUID. Send this one, because services limit the length and the characters of a key.
   *
   * @since 0.4.0
   */
  readonly requestId: string
}

/** An error, encoded for another process. */
export interface RemoteError {
  readonly name: string
  readonly message: string
  readonly stack?: string
  readonly isRefusal?: true
  /** The error had a class of its own. */
  readonly hasClass?: true
  /** It may be all that shows a lost answer. */
  readonly cause?: RemoteError
  /** The JSON part of the thrown value. For an error: its own fields, besides `_tag`, `name` and `message`. */
  readonly json: Json
}

export type ToChild =
  | { readonly type: "call"; readonly params: Json; readonly identity: Identity }
  | { readonly type: "stop"; readonly reason: Json }

export type ToParent =
  | { readonly type: "ready" }
  | { readonly type: "unusable"; readonly why: "load" | "export"; readonly message: string }
  | Answer

export type Answer =
  | { readonly type: "value"; readonly value?: Json }
  | { readonly type: "notJson"; readonly message: string }
  /** An Effect may also have failed with `others`, and may have died with a `defect`. */
  | {
      readonly type: "error"
      readonly error: RemoteError
      readonly others?: ReadonlyArray<RemoteError>
      readonly defect?: RemoteError
    }
  | { readonly type: "died"; readonly error: RemoteError }
  | { readonly type: "stopped" }

/** Parses a message. Returns `undefined` for anything else, because the code of the tool may write to the same pipe. */
export const parse = <M extends ToChild | ToParent>(line: string): M | undefined => {
  try {
    const message: unknown = JSON.parse(line)
    return typeof message === "object" && message !== null && "type" in message ? (message as M) : undefined
  } catch {
    return undefined
  }
}

/** Splits the data of a pipe into lines. Gives up at the first line that is longer than `limit` bytes. */
export const lines = (limit: number, onLine: (line: string) => void, onTooLong: () => void) => {
  let chunks: Array<Buffer> = []
  let size = 0
  let gaveUp = false
  /** Returns `false` if the line is too long. */
  const keep = (piece: Buffer): boolean => {
    chunks.push(piece)
    size += piece.length
    if (size <= limit) return true
    gaveUp = true
    chunks = []
    onTooLong()
    return false
  }
  return (chunk: Buffer): void => {
    if (gaveUp) return
    let rest = chunk
    for (let end = rest.indexOf(10); end !== -1; end = rest.indexOf(10)) {
      if (!keep(rest.subarray(0, end))) return
      const line = Buffer.concat(chunks).toString("utf8")
      chunks = []
      size = 0
      rest = rest.subarray(end + 1)
      onLine(line)
    }
    keep(rest)
  }
}
