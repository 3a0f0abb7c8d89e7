/**
 * Makes the value that a program gets from a call, as the text that `dataOf` reads inside the sandbox.
 */
import { type Tool } from "@toolscope/core"
import * as ExactJson from "@toolscope/core/internal/shared/exactJson"
import * as Base64 from "effect/encoding/Base64"

/** A number that is too large to be exact gets an exponent, so that the program does not take it for a bigint. */
export const jsonOf = (value: unknown): string => {
  if (value === undefined) return ""
  const json = ExactJson.stringify(value)
  if (!/\d{16}/.test(json)) return json
  const { rawJSON } = JSON as unknown as { readonly rawJSON: (text: string) => unknown }
  return JSON.stringify(value, (_, one: unknown) => {
    if (typeof one === "bigint") return rawJSON(String(one))
    return typeof one === "number" && Number.isFinite(one) && Math.abs(one) > Number.MAX_SAFE_INTEGER
      ? rawJSON(one.toExponential())
      : one
  })
}

/** The `toModelOutput` of a value as text. Throws if that function does. */
export const modelTextOf = ({ toModelOutput }: Tool.Any, value: unknown): string => {
  const output = toModelOutput!(value as never)
  if (typeof output === "string") return output
  return output.map((part) => (part.type === "text" ? part.text : `[a file of type ${part.mediaType}]`)).join("\n")
}

type Found = readonly [path: ReadonlyArray<string>, base64: string]

const bytesIn = (shown: unknown, real: unknown, path: ReadonlyArray<string>): ReadonlyArray<Found> => {
  if (typeof real !== "object" || real === null) return []
  if (ArrayBuffer.isView(real) || real instanceof ArrayBuffer) {
    // a schema may have encoded them already
    if (shown !== `[${real.byteLength} bytes]`) return []
    const view = ArrayBuffer.isView(real) ? new Uint8Array(real.buffer, real.byteOffset, real.byteLength) : real
    return [[path, Base64.encode(new Uint8Array(view))]]
  }
  if (typeof shown !== "object" || shown === null) return []
  return Object.entries(shown).flatMap(([key, inner]) => bytesIn(inner, Reflect.get(real, key), [...path, key]))
}

/** A report shows only the size of binary data. So we send the data beside the JSON, with the places where it belongs. */
export const withBytes = (json: string, shown: unknown, real: unknown): string => {
  const found = json.includes(' bytes]"') ? bytesIn(shown, real, []) : []
  return found.length === 0 ? json : `#[${json},${JSON.stringify(found)}]`
}
