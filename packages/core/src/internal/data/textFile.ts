/**
 * Reads files as people and their editors save them. The command reads plans, configurations, environment files and
 * journals with this module. It never guesses: whatever could be misread is refused.
 * `PlanDocument` lists the rules for users.
 */
import type { EncodingError } from "effect/encoding/EncodingError"
import * as Json5 from "effect/encoding/Json5"
import * as Jsonc from "effect/encoding/Jsonc"
import * as Result from "effect/Result"
import type * as ExactJson from "./json/exactJson.ts"
import { withBigints } from "./json/longIntegers.ts"
import { type Dialect, reviewJson } from "./json/misreadings.ts"

/**
 * Returns the text of a file in UTF-8, without its byte order mark. Set `isPartial` if the bytes are only the start of
 * the file, and may end inside a character.
 *
 * Throws a `SyntaxError` for any other encoding.
 */
export const decode = (bytes: Uint8Array, { isPartial = false }: { readonly isPartial?: boolean } = {}): string => {
  try {
    const text = new TextDecoder("utf-8", { fatal: true }).decode(bytes, { stream: isPartial })
    // ASCII in UTF-16 without a byte order mark is valid UTF-8, with a NUL beside each character
    if (!/[^\0]\0|\0[^\0]/.test(text.slice(0, 4))) return text
  } catch (error) {
    if (!(error instanceof TypeError)) throw error
  }
  throw new SyntaxError("its encoding is not UTF-8: save it as UTF-8")
}

const hintFor = (char: string): string => {
  if (/['‘’“”„]/.test(char)) return ': write straight double quotes (")'
  return char === "#" ? ": begin a comment with //" : ""
}

/** Effect's message has only a position, so add what stands there. */
const toSyntaxError = ({ input, message }: EncodingError): SyntaxError => {
  const [position, line, column] = /line (\d+), column (\d+)/.exec(message) ?? []
  if (position === undefined) return new SyntaxError(message)
  if (String(input).trim() === "") return new SyntaxError("it is empty")
  const lines = String(input).split(/\r\n?|\n/, Number(line) + 1)
  const char = lines[Number(line) - 1]?.[Number(column) - 1]
  if (char !== undefined) return new SyntaxError(`${position}: unexpected ${JSON.stringify(char)}${hintFor(char)}`)
  const why =
    lines.length > Number(line)
      ? "unexpected line break: close the quotes, or write \\n"
      : "unexpected end: a bracket, quote or comment is not closed, or the text was cut off"
  return new SyntaxError(`${position}: ${why}`)
}

const jsonWithComments: Dialect = {
  parse: (text) => Result.getOrThrowWith(Jsonc.parse(text, { allowTrailingComma: true }), toSyntaxError),
  strayEscape: /\\(?!["\\/bfnrt]|u(?:[\da-fA-F]{4}|[\da-fA-F]*$))/y,
  // text in a plan may begin like a path by chance ("Q:\nwhy"), so this pattern is the narrower one
  pathStart: /"[CD]:(?=\\[bfnrt][a-z])/y
}

const json5: Dialect = {
  parse: (text) => Result.getOrThrowWith(Json5.parse(text), toSyntaxError),
  strayEscape: /\\(?!["'\\/bfnrtv\r\n\u2028\u2029]|0(?!\d)|x[\da-fA-F]{2}|u[\da-fA-F]{4})/y,
  pathStart: /["'](?:--?[\w-]+=)?(?:[A-Za-z]:|\.\.?)(?=\\[bfnrtvx0])/y
}

export interface JsonOptions {
  /** How many objects and lists may be nested in each other. Default: no limit. */
  readonly maxDepth?: number
  /** Accept single quotes, bare keys and the other literals of JSON5 as well. Default: `false`. */
  readonly json5?: boolean
}

/**
 * Parses JSON that may have comments, trailing commas, a byte order mark and any line ends. The result is that of
 * `ExactJson.parse` for the clean text, so a long integer is a bigint.
 *
 * Throws a `SyntaxError` with line and column, also for a repeated key, and for a Windows path with single backslashes.
 * Throws a `RangeError` beyond `maxDepth`. Messages never show a value, because it may be secret.
 */
export const parseJson = (text: string, options: JsonOptions = {}): ExactJson.Value => {
  const dialect = options.json5 === true ? json5 : jsonWithComments
  const { plain, quoted } = reviewJson(text.replace(/^\ufeff/, ""), dialect, options.maxDepth ?? Infinity)
  const rounded = dialect.parse(plain) as ExactJson.Value
  return quoted === undefined ? rounded : withBigints(rounded, dialect.parse(quoted))
}
