/**
 * The limits that follow from the size of the heap. Each lies just below the input that ends a process with 256 MB, so
 * a larger heap accepts more in proportion. `docs/limits.md` lists them.
 */
import * as Context from "effect/Context"
import { currentHeap } from "./heap.ts"

/** V8 cannot make a string of more than about this many characters, whatever its heap. */
const maxStringLength = 500_000_000

const shareOfHeap = (share: number): number => Math.floor(share * currentHeap().limitBytes)

/** For a plan file, or the answer of an HTTP or MCP server. */
export const maxJsonValues = (): number => Math.max(1_000_000, shareOfHeap(1 / 76))

/** For the text of a request and the strings parsed from it, together. */
export const maxParsingBytes = (): number => shareOfHeap(0.9)

/** For a chat's message, of which its mailbox, its log and its prompt each make a copy. */
export const maxMessageHeapBytes = (): number => Math.min(maxStringLength, shareOfHeap(0.37))

/**
 * For all messages of a chat together, which each of its replies loads. Two more copies of a message must fit beside them:
 * V8 keeps whatever is allocated during a collection, and ends the process if the heap is still too full after it.
 */
export const maxChatHeapBytes = (): number => shareOfHeap(0.37)

/** For the result of a call in a chat. */
export const maxResultHeapBytes = (): number => Math.min(maxStringLength, shareOfHeap(0.26))

/** The most bytes of heap that the result of a call may need. Only a chat sets it, whose process serves many users. */
export const ResultHeapLimit: Context.Reference<number | undefined> = Context.Reference<number | undefined>(
  "@toolscope/core/ResultHeapLimit",
  { defaultValue: () => undefined }
)

export const raiseHeapAdvice = "give the process a larger heap with --max-old-space-size"

const bytesPerValue = 32

/**
 * Estimates the bytes of heap for one copy of a value as JSON text, with binary data in base64. One character beyond
 * Latin-1 doubles the size of the whole text. Stops counting beyond `maxBytes`. The value may contain itself.
 */
export const estimateHeapBytes = (value: unknown, maxBytes: number): number => {
  const pending = [value]
  const seen = new Set<object>()
  let characters = 0
  let bytesPerCharacter = 1
  let values = 1
  const totalBytes = (): number => characters * bytesPerCharacter + values * bytesPerValue
  while (pending.length > 0 && totalBytes() <= maxBytes) {
    const next = pending.pop()
    if (typeof next === "string") {
      characters += next.length
      if (bytesPerCharacter === 1 && /[\u0100-\uffff]/.test(next)) bytesPerCharacter = 2
    } else if (ArrayBuffer.isView(next)) characters += Math.ceil((next.byteLength * 4) / 3)
    else if (typeof next === "object" && next !== null && !seen.has(next)) {
      seen.add(next)
      const children: ReadonlyArray<unknown> = Array.isArray(next) ? next : Object.values(next)
      values += children.length
      if (totalBytes() > maxBytes) break
      for (const child of children) pending.push(child)
      if (children !== next) for (const key of Object.keys(next)) pending.push(key)
    }
  }
  return totalBytes()
}
