/**
 * Reads the body of a request, unless parsing it would cost the process too much. Until it is whole, the body stays
 * in buffers outside the heap.
 */
import {
  JsonMeter,
  maxMessageHeapBytes,
  maxParsingBytes,
  raiseHeapAdvice
} from "@toolscope/core/internal/shared/platform"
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

/** The large requests of a process share these 100 permits, because each limit assumes that no other request fills the heap. */
const HeapPermits = Context.Reference<Semaphore.Semaphore>("@toolscope/agent/HeapPermits", {
  defaultValue: () => Semaphore.makeUnsafe(100)
})

/** A message of two thirds of the limit takes all permits, since its body counts as text and as strings. A small body never waits. */
const reserveHeap = (bodyHeapBytes: number): Effect.Effect<unknown, never, Scope> => {
  const permits = Math.min(100, Math.floor((100 * bodyHeapBytes) / (1.3 * maxMessageHeapBytes())))
  return permits < 10 ? Effect.void : HeapPermits.use((semaphore) => semaphore.takeScoped(permits))
}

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

/** A large body waits for room in the heap, and keeps that until the scope of its request closes, because its reply holds the same files. */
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
      return refuse(
        413,
        `the request needs more than ${maxParsingBytes()} bytes of memory: send less, or ${raiseHeapAdvice}`
      )
    return Effect.void
  }
  yield* request.stream.pipe(
    Stream.mapError((): BodyFault => ({ status: 400, message: "the body of the request cannot be read" })),
    Stream.runForEach(addChunk)
  )
  if (meter.depth > maxDepth) return yield* refuse(400, `the request nests too deeply: at most ${maxDepth} levels`)
  yield* reserveHeap(meter.heapBytes)
  return decodeChunks(chunks, byteCount)
})
