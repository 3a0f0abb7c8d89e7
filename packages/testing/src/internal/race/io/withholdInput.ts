/**
 * Keeps the input of a stream from its reader for a while, in its order.
 */
import type { Readable } from "node:stream"
import { intercept } from "../../sweep/watching.ts"

type WithheldChunks = Array<Parameters<Readable["push"]>>

const withheldByStream = new WeakMap<Readable, WithheldChunks>()

export const isInputWithheld = (stream: Readable | null | undefined): boolean =>
  stream != null && withheldByStream.has(stream)

/** Also `true` if the end of the stream has arrived, but is being withheld. */
export const hasClosed = (stream: Readable): boolean =>
  stream.destroyed || withheldByStream.get(stream)?.at(-1)?.[0] === null

/** Buffers the stream's input. Returns the function that passes it on to the reader. */
export const withholdInput = (stream: Readable): (() => void) => {
  const withheld: WithheldChunks = []
  withheldByStream.set(stream, withheld)
  const restore = intercept(stream, "push", (_push, _self, [chunk, encoding]) => withheld.push([chunk, encoding]) > 0)
  return () => {
    withheldByStream.delete(stream)
    restore()
    // The reader may send its next request during this loop. That calls `withholdInput` again, which then buffers the rest.
    for (const args of withheld.splice(0)) {
      stream.push(...args)
      // as Node does: otherwise a socket that nobody reads never closes
      if (args[0] === null) stream.read(0)
    }
  }
}
