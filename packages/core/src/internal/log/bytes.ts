/**
 * Stores the binary data in a result that no schema has encoded. Reports show only its size, but a replay needs all of it.
 */
import * as Base64 from "effect/encoding/Base64"
import * as Result from "effect/Result"
import type { Json } from "effect/Schema"
import { sanitizeWhole } from "../data/json.ts"

export interface WithBytes {
  /** Holds a marker in place of each entry of `bytes`. */
  readonly json?: Json
  readonly bytes?: ReadonlyArray<readonly [kind: string, base64: string]>
}

const markerOf = (index: number): string => `\u0000bytes ${index}`

export const saveBytes = (value: unknown): WithBytes => {
  const bytes: Array<readonly [string, string]> = []
  const json = sanitizeWhole(value, (data) => {
    const view = ArrayBuffer.isView(data)
      ? new Uint8Array(data.buffer, data.byteOffset, data.byteLength)
      : new Uint8Array(data)
    return markerOf(bytes.push([data.constructor.name, Base64.encode(view)]) - 1)
  })
  return bytes.length === 0 ? { json } : { json, bytes }
}

export const restoreBytes = ({ bytes, json }: WithBytes): unknown => {
  if (bytes === undefined) return json
  const byMarker = new Map(bytes.map(([kind, base64], i) => [markerOf(i), as(kind, base64)]))
  return JSON.parse(JSON.stringify(json), (_, value: string) => byMarker.get(value) ?? value)
}

/** Falls back to a `Uint8Array` for a class that this platform lacks. */
const as = (kind: string, base64: string): unknown => {
  const data = Result.getOrThrow(Base64.decode(base64)).slice()
  const Class = (globalThis as unknown as Record<string, Uint8ArrayConstructor | undefined>)[kind]
  if (kind === "ArrayBuffer") return data.buffer
  if (kind === "Buffer") return Class?.from(data) ?? data
  return Class !== undefined && /\dArray$|^Uint8ClampedArray$|^DataView$/.test(kind) ? new Class(data.buffer) : data
}
