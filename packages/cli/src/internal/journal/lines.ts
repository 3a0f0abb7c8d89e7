/**
 * Reads a file of UTF-8 of any size line by line, with any line ends.
 */
import * as TextFile from "@toolscope/core/internal/shared/textFile"
import { isUtf8 } from "node:buffer"
import { type FileHandle, open } from "node:fs/promises"
import { createInterface } from "node:readline"

const chunkBytes = 1024 * 1024

/** Just below the longest string that Node can hold. Beyond that, `readline` throws where nobody can catch it. */
const maxLineChunks = 500

/** The text of a line, or why it has none. */
export type Line = string | { readonly why: string }

export const reading = async <A>(path: string, read: (file: FileHandle) => Promise<A>): Promise<A> => {
  const file = await open(path)
  try {
    return await read(file)
  } finally {
    await file.close()
  }
}

/** Throws if the file begins in another encoding. All its lines would pass for damaged, and ours would spoil it. */
export const checkEncoding = async (file: FileHandle): Promise<void> => {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(4), 0, 4, 0)
  TextFile.decode(buffer.subarray(0, bytesRead), { isPartial: true })
}

/** Calls `onLine` with each line and its number, counted from 1. Throws if the whole file has another encoding. */
export const readLines = (path: string, onLine: (line: Line, number: number) => void): Promise<void> =>
  reading(path, async (file) => {
    await checkEncoding(file)
    let number = 0
    // Latin-1 keeps the bytes. With UTF-8, Node would replace bad ones, and end a line at a U+2028 inside a string.
    const input = file.createReadStream({ encoding: "latin1", highWaterMark: chunkBytes })
    let chunksInLine = 0
    input.on("data", (chunk) => {
      chunksInLine = chunk.includes("\n") || chunk.includes("\r") ? 0 : chunksInLine + 1
      if (chunksInLine > maxLineChunks) input.destroy(new Error(`it has a line of more than ${maxLineChunks} MiB`))
    })
    for await (const line of createInterface({ input, crlfDelay: Infinity })) {
      const bytes = Buffer.from(line, "latin1")
      onLine(isUtf8(bytes) ? bytes.toString() : { why: "its encoding is not UTF-8" }, ++number)
    }
  })

/** Returns the offset after the last line end of a file, or 0 if it has none. */
export const startOfLastLine = async (file: FileHandle): Promise<number> => {
  const { size } = await file.stat()
  for (let end = size; end > 0; end -= chunkBytes) {
    const start = Math.max(0, end - chunkBytes)
    const { buffer } = await file.read(Buffer.alloc(end - start), 0, end - start, start)
    const lineEnd = Math.max(buffer.lastIndexOf("\n"), buffer.lastIndexOf("\r"))
    if (lineEnd !== -1) return start + lineEnd + 1
  }
  return 0
}
