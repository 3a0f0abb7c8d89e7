/**
 * Reads a text file of any size line by line, in UTF-8 or UTF-16 and with any line ends.
 */
import { TextFile } from "@toolscope/core"
import { isUtf8 } from "node:buffer"
import { createReadStream } from "node:fs"
import type { FileHandle } from "node:fs/promises"

const chunkBytes = 1024 * 1024

/** Half of the longest string that Node can hold. */
const maxLineBytes = 256 * chunkBytes

/** The text of a line, or why it has none. */
export type Line = string | { readonly why: string }

export const encodingOf = async (file: FileHandle): Promise<TextFile.Encoding> => {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(4), 0, 4, 0)
  return TextFile.encodingOf(buffer.subarray(0, bytesRead))
}

export const encode = (text: string, encoding: TextFile.Encoding): Buffer => {
  const bytes = Buffer.from(text, encoding === "utf-8" ? "utf8" : "utf16le")
  return encoding === "utf-16be" ? bytes.swap16() : bytes
}

async function* utf8Chunks(path: string): AsyncGenerator<Buffer> {
  let decoder: InstanceType<typeof TextDecoder> | undefined
  for await (const chunk of createReadStream(path, { highWaterMark: chunkBytes }) as AsyncIterable<Buffer>) {
    decoder ??= new TextDecoder(TextFile.encodingOf(chunk))
    yield decoder.encoding === "utf-8" ? chunk : Buffer.from(decoder.decode(chunk, { stream: true }))
  }
}

const split = (bytes: Buffer): Array<Line> => {
  const lineEnd = bytes.includes("\r") ? /\r\n?|\n/ : "\n"
  if (isUtf8(bytes)) return bytes.toString().split(lineEnd)
  const lines = bytes.toString("latin1").split(lineEnd)
  return lines
    .map((line) => Buffer.from(line, "latin1"))
    .map((line) => (isUtf8(line) ? line.toString() : { why: "its encoding is not UTF-8" }))
}

/** Calls `onLine` with each line and its number, counted from 1. Throws if the whole file has another encoding. */
export const readLines = async (path: string, onLine: (line: Line, number: number) => void): Promise<void> => {
  let [number, size, wasCr] = [0, 0, false]
  let unfinished: Array<Buffer> = []
  const finish = (end: Buffer, isLast: boolean): void => {
    const isTooLong = size > maxLineBytes
    const lines = split(isTooLong ? end : Buffer.concat([...unfinished, end]))
    if (isTooLong) lines[0] = { why: `it is longer than ${maxLineBytes / chunkBytes} MiB` }
    if (!isLast) lines.pop()
    for (const line of lines) onLine(line, ++number)
    unfinished = []
    size = 0
  }
  for await (const whole of utf8Chunks(path)) {
    // the two bytes of CRLF may be in two chunks
    const chunk: Buffer = wasCr && whole[0] === 10 ? whole.subarray(1) : whole
    wasCr = chunk.at(-1) === 13
    const end = Math.max(chunk.lastIndexOf("\n"), chunk.lastIndexOf("\r")) + 1
    if (end > 0) finish(chunk.subarray(0, end), false)
    size += chunk.length - end
    if (size <= maxLineBytes) unfinished.push(chunk.subarray(end))
  }
  if (size > 0) finish(Buffer.alloc(0), true)
}

/** Returns the offset after the last line end of a file, or 0 if it has none. */
export const startOfLastLine = async (file: FileHandle, encoding: TextFile.Encoding): Promise<number> => {
  const unit = encoding === "utf-8" ? 1 : 2
  const { size } = await file.stat()
  const buffer = Buffer.alloc(chunkBytes)
  for (let end = size - (size % unit); end > 0; end -= chunkBytes) {
    const start = Math.max(0, end - chunkBytes)
    await file.read(buffer, 0, end - start, start)
    for (let at = end - start - unit; at >= 0; at -= unit) {
      const code = encoding === "utf-16be" ? buffer.readUInt16BE(at) : buffer.readUIntLE(at, unit)
      if (code === 10 || code === 13) return start + at + unit
    }
  }
  return 0
}
