/**
 * Reads files as people and their editors save them. The command reads plans, configurations, environment files and
 * journals with this module. It never guesses: whatever could be misread is refused, with its line and column.
 *
 * The module accepts UTF-8 and UTF-16, with or without a byte order mark, and any mix of line ends. JSON may have comments and trailing commas, and an MCP
 * configuration also the literals of JSON5.
 *
 * | the command refuses | write instead |
 * | --- | --- |
 * | another encoding, such as Windows-1252 or UTF-32 | UTF-8 |
 * | a key that an object has twice | one of them |
 * | a stray backslash: `"C:\Users"`, and also `"C:\temp"`, which JSON would read as a tab | `"C:\\temp"` or `"C:/temp"`. If you mean a tab there, `\u0009` |
 * | in an `envFile`: a line without `NAME=`, two values for one name, or an unclosed quote | one `NAME=value` for each name |
 * | in an `envFile`: `KEY=ab#cd`, or `DIR="C:\new"` | `KEY='ab#cd'`, `DIR='C:\new'` |
 *
 * @category For adapters
 * @since 0.2.0
 */
import * as ExactJson from "./ExactJson.ts"
import { describeTextPosition } from "./internal/data/json/textPosition.ts"
import { toStrictJson } from "./internal/data/json/strictJson.ts"

/**
 * The encodings that {@link decode} reads, as `TextDecoder` names them.
 *
 * @since 0.2.0
 */
export type Encoding = "utf-8" | "utf-16le" | "utf-16be"

const unsupportedFormats: ReadonlyArray<readonly [start: RegExp, name: string]> = [
  [/^(?:\xff\xfe\0\0|\0\0\xfe\xff|[^\0]\0\0\0|\0\0\0[^\0])/, "UTF-32"],
  [/^\+\/v[89+/]/, "UTF-7"],
  [/^\x1f\x8b/, "compressed with gzip"],
  [/^PK\x03\x04/, "a ZIP archive"]
]

/**
 * Recognises the encoding of a file by its first four bytes. UTF-16 needs no byte order mark if the text begins with an
 * ASCII character.
 *
 * Throws a `SyntaxError` that names any other encoding that these bytes reveal, such as UTF-32.
 *
 * @category For adapters
 * @since 0.2.0
 */
export const encodingOf = (bytes: Uint8Array): Encoding => {
  const start = String.fromCharCode(...bytes.subarray(0, 4))
  const unsupported = unsupportedFormats.find(([pattern]) => pattern.test(start))
  if (unsupported !== undefined) throw new SyntaxError(`it is ${unsupported[1]}: save it as UTF-8 text`)
  if (/^(?:\xff\xfe|[^\0]\0)/.test(start)) return "utf-16le"
  return /^(?:\xfe\xff|\0[^\0])/.test(start) ? "utf-16be" : "utf-8"
}

/**
 * Returns the text of a file in UTF-8 or UTF-16, without its byte order mark.
 *
 * Throws a `SyntaxError` that names the place of the first byte in another encoding, such as Windows-1252.
 *
 * @example
 * ```ts
 * import { TextFile } from "@toolscope/core"
 *
 * console.log(TextFile.decode(Buffer.from("\ufeffGrüße", "utf16le"))) // => Grüße
 * ```
 *
 * @category For adapters
 * @since 0.2.0
 */
export const decode = (bytes: Uint8Array): string => {
  const encoding = encodingOf(bytes)
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes)
  } catch (error) {
    if (!(error instanceof TypeError)) throw error
    const text = new TextDecoder(encoding, { ignoreBOM: true }).decode(bytes)
    const why = encoding === "utf-8" ? "its encoding is not UTF-8, but perhaps Windows-1252" : "its UTF-16 is damaged"
    const position = describeTextPosition(text, findFirstInvalidIndex(text, bytes, encoding))
    throw new SyntaxError(`${position}: ${why}: save it as UTF-8`, { cause: error })
  }
}

/** The decoder writes U+FFFD for invalid bytes, but the file may also contain that character itself. */
const findFirstInvalidIndex = (text: string, bytes: Uint8Array, encoding: Encoding): number => {
  const replacementCharBytes = { "utf-8": [0xef, 0xbf, 0xbd], "utf-16le": [0xfd, 0xff], "utf-16be": [0xff, 0xfd] }[
    encoding
  ]
  let charIndex = 0
  let byteOffset = 0
  for (let nextIndex = text.indexOf("\ufffd"); nextIndex !== -1; nextIndex = text.indexOf("\ufffd", nextIndex + 1)) {
    byteOffset +=
      encoding === "utf-8"
        ? new TextEncoder().encode(text.slice(charIndex, nextIndex)).length
        : 2 * (nextIndex - charIndex)
    charIndex = nextIndex
    if (replacementCharBytes.some((byte, i) => bytes[byteOffset + i] !== byte)) break
  }
  return charIndex
}

/**
 * @since 0.2.0
 */
export interface JsonOptions {
  /** How many objects and lists may be nested in each other. Default: no limit. */
  readonly maxDepth?: number
  /** Pass `JSON5.parse` to accept single quotes, bare keys and the other literals of JSON5 as well. */
  readonly json5?: (literal: string) => unknown
}

/**
 * Parses JSON that may have comments, trailing commas, a byte order mark and any line ends. The result is that of
 * `ExactJson.parse` for the clean text, so a long integer is a bigint.
 *
 * Throws a `SyntaxError` with line and column, also for a repeated key, and for a Windows path with single backslashes.
 * Throws a `RangeError` beyond `maxDepth`. Messages never show a value, because it may be secret.
 *
 * @example
 * ```ts
 * import { TextFile } from "@toolscope/core"
 *
 * console.log(TextFile.parseJson('{ "retry": 2, // the API is flaky\n }')) // => { retry: 2 }
 * ```
 *
 * @category For adapters
 * @since 0.2.0
 */
export const parseJson = (text: string, options: JsonOptions = {}): ExactJson.Value =>
  ExactJson.parse(toStrictJson(text, options))
