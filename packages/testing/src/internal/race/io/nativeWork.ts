/**
 * Holds the clock for work that passes no socket, timer or file in JavaScript: compression, WebCrypto and HTTP/2. None is ever made slow.
 */
import { isFunction } from "effect/Predicate"
import { webcrypto } from "node:crypto"
import type { ClientHttp2Stream } from "node:http2"
import type { Transform } from "node:stream"
import zlib from "node:zlib"
import { intercept, subscribeToChannel, type Method, type Restore } from "../../sweep/watching.ts"
import { type Caller, currentCaller } from "./caller.ts"

const codecClassPattern = /^(?:Gzip|Gunzip|Unzip|(?:De|In)flate(?:Raw)?|(?:Brotli|Zstd)(?:C|Dec)ompress)$/

const webCryptoMethods =
  "decrypt deriveBits deriveKey digest encrypt exportKey generateKey importKey sign unwrapKey verify wrapKey".split(" ")

const onChunk = (transform: Method, stream: Transform, [chunk, encoding, done]: Array<any>): unknown => {
  const release = currentCaller()?.stage.clockHolds.add({
    kind: "system",
    hasEnded: () => stream.destroyed,
    // its reader may be asleep
    isParked: () => stream.readableLength >= stream.readableHighWaterMark
  })
  const onDone: Method = (...results) => {
    release?.()
    return done(...results)
  }
  return Reflect.apply(transform, stream, [chunk, encoding, onDone])
}

/**
 * A function such as `zlib.gzip` gives its whole input to the native codec, past `_transform`. The codec keeps that input
 * as `buffer` while it works, and the stream that owns it has the user's callback as `cb`.
 */
export const holdForWholeInput = ({ stage }: Caller, codec: object): undefined => {
  const hasEnded = (): boolean => {
    const ownerKey = Object.getOwnPropertySymbols(codec).find(({ description }) => description === "owner_symbol")
    const stream: (Transform & { readonly cb?: Method }) | undefined = ownerKey && Reflect.get(codec, ownerKey)
    return stream?.cb === undefined || stream.destroyed || Reflect.get(codec, "buffer") == null
  }
  stage.clockHolds.add({ kind: "system", hasEnded })
}

const onCryptoJob = (method: Method, self: unknown, args: Array<unknown>): Promise<unknown> => {
  const job: Promise<unknown> = Reflect.apply(method, self, args)
  const caller = currentCaller()
  return caller === undefined ? job : Promise.resolve(job).finally(caller.stage.clockHolds.add({ kind: "system" }))
}

const onHttp2Request = ({ stream }: { readonly stream: ClientHttp2Stream }): void =>
  void currentCaller()?.stage.clockHolds.add({ kind: "http", hasEnded: () => stream.closed || stream.destroyed })

export const watchNativeWork = (): ReadonlyArray<Restore> => [
  ...Object.keys(zlib)
    .filter((name) => codecClassPattern.test(name))
    .map((name): Transform => Reflect.get(zlib, name).prototype)
    .filter((prototype) => isFunction(Reflect.get(prototype, "_transform")))
    .map((prototype) => intercept(prototype, "_transform", onChunk)),
  ...webCryptoMethods.map((name) => intercept(webcrypto.subtle, name, onCryptoJob)),
  subscribeToChannel("http2.client.stream.created", onHttp2Request)
]
