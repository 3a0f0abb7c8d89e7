/**
 * Keeps the last lines of a process's output for error messages, with secret values redacted.
 */
import { StringDecoder } from "node:string_decoder"
import type { Readable } from "node:stream"

const maxChars = 16_000
const maxLines = 20

export interface Tail {
  readonly lines: () => ReadonlyArray<string>
  readonly includes: (text: string) => boolean
}

/** Reads a stream to its end, but keeps only the last lines. */
export const tailOf = (stream: Readable | undefined, secrets: ReadonlyArray<string>): Tail => {
  const utf8 = new StringDecoder("utf8")
  let text = ""
  let isCut = false
  stream?.on("error", () => {})
  stream?.on("data", (chunk: Buffer) => {
    text += utf8.write(chunk)
    isCut ||= text.length > maxChars
    text = text.slice(-maxChars)
  })
  return {
    lines: () =>
      redact(text, secrets)
        .split(/\r?\n/)
        // drop a line that was cut in half: `redact` would miss half a secret
        .slice(isCut ? 1 : 0)
        .filter((line) => line.trim() !== "")
        .slice(-maxLines),
    includes: (part) => text.includes(part)
  }
}

/** Replaces secrets. Values shorter than 4 characters stay, because replacing them would make any text unreadable. */
export const redact = (text: string, secrets: ReadonlyArray<string>): string =>
  // longest first: once a part of a secret is replaced, the whole no longer matches
  secrets
    .toSorted((a, b) => b.length - a.length)
    .reduce((clean, secret) => (secret.length < 4 ? clean : clean.replaceAll(secret, "[redacted]")), text)
