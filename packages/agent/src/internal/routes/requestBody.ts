/**
 * Reads the body of a request, unless parsing it would cost the process too much. Until it is whole, the body stays
 * in buffers outside the heap.
 */
import { currentHeap, JsonMeter, maxParsingBytes, raiseHeapAdvice } from "@toolscope/core/internal/shared/platform"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { HttpServerRequest } from "effect/http/HttpServerRequest"
import type { Scope } from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"

export interface BodyFault {
  readonly status: 400 | 413
  readonly message: string
}

/** `JSON.stringify` runs out of stack after a few thousand levels. The history has room for results of 500. */
const maxDepth = 1_000

/** A key that the text has not used before costs about as much as this many values. */
const newKeyWeight = 8

/** Lets a process handle one large body at a time, because the limits assume that no other fills the heap. */
const LargeBodyLock = Context.Reference<Semaphore.Semaphore>("@toolscope/agent/LargeBodyLock", {
  defaultValue: () => Semaphore.makeUnsafe(1)
})

const largeBodyShareOfHeap = 1 / 8

/** Empties `chunks`, so that they can be freed while the text is parsed. */
const decodeChunks = (chunks: Array<Uint8Array>, byteCount: number): string => {
  const whole = new Uint8Array(byteCount)
  let offset = 0
  for (const chunk of chunks.splice(0)) {
    whole.set(chunk, offset)
    offset += chunk.length
  }
  return new TextDecoder().decode(whole)
}

/** If the body is large, other large ones wait until the scope closes. */
export const readBodyText = Effect.fnUntraced(function* (
  request: HttpServerRequest,
  maxBodyBytes: number
): Effect.fn.Return<string, BodyFault, Scope> {
  const refuse = (status: BodyFault["status"], message: string) => Effect.fail({ status, message })
  const refuseBytes = refuse(413, `the request has more than ${maxBodyBytes} bytes: raise maxBodyBytes`)
  if (Number(request.headers["content-length"]) > maxBodyBytes) return yield* refuseBytes
  const maxValues = Math.max(2 ** 20, Math.floor(maxBodyBytes / 128))
  const meter = new JsonMeter(maxValues, newKeyWeight)
  const chunks: Array<Uint8Array> = []
  let byteCount = 0
  const addChunk = (chunk: Uint8Array): Effect.Effect<void, BodyFault> => {
    byteCount += chunk.length
    if (byteCount > maxBodyBytes) return refuseBytes
    chunks.push(chunk)
    if (meter.add(chunk).hasTooManyValues)
      return refuse(
        413,
        `the request has more than ${maxValues} JSON values, or too many different keys: send only the last message, or raise maxBodyBytes`
      )
    if (meter.heapBytes > maxParsingBytes())
      return refuse(413, `the request is too large for the server's memory: send less, or ${raiseHeapAdvice}`)
    return Effect.void
  }
  yield* request.stream.pipe(
    Stream.mapError((): BodyFault => ({ status: 400, message: "the body of the request cannot be read" })),
    Stream.runForEach(addChunk)
  )
  if (meter.depth > maxDepth) return yield* refuse(400, `the request nests too deeply: at most ${maxDepth} levels`)
  if (meter.heapBytes > largeBodyShareOfHeap * currentHeap().limitBytes) yield* (yield* LargeBodyLock).takeScoped(1)
  return decodeChunks(chunks, byteCount)
})
