/**
 * Turns JSON as people write it into strict JSON, and refuses what a parser would misread in silence.
 *
 * - **Parsers make the values.** This pass only removes comments and trailing commas. So accepted text means what
 *   `JSON.parse` says of the clean text.
 * - **No values in messages.** A configuration may hold secrets, so an error shows a key or one character at most.
 * - **Linear and flat.** We keep no tokens and do not recurse, so a huge or deep text cannot exhaust heap or stack.
 */
import { describeTextPosition } from "./textPosition.ts"

export interface Dialect {
  readonly maxDepth?: number
  /** Parses one literal of JSON5. If present, such literals are accepted too. */
  readonly json5?: (literal: string) => unknown
}

type Expected = "a value" | "a key" | '":"' | '","' | "the end"

/**
 * An object or a list that is not closed yet. `at` is the offset of its bracket. `keys` has the offset of each key, and
 * is `undefined` for a list.
 */
interface OpenContainer {
  readonly at: number
  readonly keys: Map<string, number> | undefined
}

const whitespaceOrLineComment = /\s+|\/\/[^\n\r\u2028\u2029]*/y
const bareWord = /[^\s,:[\]{}"'/]+/y
const strictWord = /^(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)$/
const specialCharInString = /["'\\\u0000-\u001f]/g
const strictEscape = /["\\/bfnrt]|u[\da-fA-F]{4}/y
const json5Escape = /['v]|0(?!\d)|x[\da-fA-F]{2}|\r\n?|[\n\u2028\u2029]/y

/**
 * These match the start of a Windows path whose backslash would be read as an escape: `"C:\temp"` is valid JSON with a
 * tab in it. Text in a plan may begin like that by chance ("Q:\nwhy"), so its pattern is narrower.
 */
const pathInPlan = /["'][CD]:(?=\\[bfnrt][a-z])/y
const pathInConfiguration = /["'](?:--?[\w-]+=)?(?:[A-Za-z]:|\.\.?)(?=\\[bfnrtvx0])/y

const strayBackslash = "stray backslash: write \\\\ for a backslash, or / in a path"

/** Returns the offset at which the match ends. */
const findMatchEnd = (pattern: RegExp, text: string, offset: number): number | undefined => {
  pattern.lastIndex = offset
  return pattern.test(text) ? pattern.lastIndex : undefined
}

const quoteKey = (key: string): string => JSON.stringify(key.length > 60 ? `${key.slice(0, 60)}…` : key)

const describeChar = (char: string): string =>
  /[!-~]/.test(char) ? JSON.stringify(char) : `U+${char.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}`

const hintFor = (char: string): string => {
  if (/['‘’“”„]/.test(char)) return ': write straight double quotes (")'
  return char === "#" ? ": begin a comment with //" : ""
}

/** Throws a `SyntaxError` that names the position, or a `RangeError` if the text is nested too deeply. */
export const toStrictJson = (text: string, { json5, maxDepth = Infinity }: Dialect): string => {
  const errorAt = (offset: number, why: string) => new SyntaxError(`${describeTextPosition(text, offset)}: ${why}`)
  const openContainers: Array<OpenContainer> = []
  let expected = "a value" as Expected
  let output = ""
  /** The text before this offset is already in `output`. */
  let copiedUpTo = 0

  const replaceRange = (from: number, to: number, replacement: string): void => {
    output += text.slice(copiedUpTo, from) + replacement
    copiedUpTo = to
  }
  const unexpectedCharError = (at: number): SyntaxError => {
    const closer = openContainers.at(-1)?.keys === undefined ? '"]"' : '"}"'
    const wanted = expected === '","' ? `"," or ${closer}` : expected === "a key" ? "a key in quotes" : expected
    return errorAt(at, `expected ${wanted}, got ${describeChar(text[at]!)}${hintFor(text[at]!)}`)
  }

  /** Returns the offset of the next token. */
  const skipToToken = (from: number): number => {
    for (let at = from; ;) {
      const char = text[at]
      if (char === " " || char === "\n") at++
      else if (char === undefined || (char > " " && char <= "~" && char !== "/")) return at
      else if (text.startsWith("/*", at)) {
        const end = text.indexOf("*/", at + 2)
        if (end === -1) throw errorAt(at, "this comment has no end: close it with */")
        at = end + 2
      } else {
        const end = findMatchEnd(whitespaceOrLineComment, text, at)
        if (end === undefined) return at
        at = end
      }
    }
  }

  /** Returns the end of the string, and whether it is strict JSON. */
  const readString = (start: number): readonly [end: number, isStrict: boolean] => {
    const quote = text[start]
    const pathEnd = findMatchEnd(json5 === undefined ? pathInPlan : pathInConfiguration, text, start)
    if (pathEnd !== undefined) throw errorAt(pathEnd, strayBackslash)
    let isStrict = quote === '"'
    for (let at = start + 1; ;) {
      const next = findMatchEnd(specialCharInString, text, at)
      const char = next === undefined ? "\n" : text[next - 1]!
      if (next === undefined || char === "\n" || char === "\r")
        throw errorAt(start, `this text has no closing quote on its line: write a line break as \\n`)
      if (char === quote) return [next, isStrict]
      at = next
      if (char === "\\") {
        const strictEnd = findMatchEnd(strictEscape, text, next)
        const end = strictEnd ?? (json5 === undefined ? undefined : findMatchEnd(json5Escape, text, next))
        if (end === undefined) throw errorAt(next - 1, strayBackslash)
        isStrict &&= strictEnd !== undefined
        at = end
      } else if (char < " ") {
        if (json5 === undefined)
          throw errorAt(next - 1, `control character in text: write ${JSON.stringify(char).slice(1, -1)}`)
        isStrict = false
      }
    }
  }

  /** Returns the strict form of a literal that only JSON5 allows. */
  const fromJson5 = (at: number, literal: string, isBareKey: boolean): string => {
    let value: unknown
    try {
      value = isBareKey ? Object.keys(json5?.(`{${literal}:0}`) as object)[0] : json5?.(literal)
    } catch {
      throw unexpectedCharError(at)
    }
    if (value === undefined || Number.isNaN(value)) throw unexpectedCharError(at)
    if (typeof value !== "number") return JSON.stringify(value)
    const digits = /^[+-]?(0x[\da-f]+$|\d+(?=\.?$))/i.exec(literal)?.[1]
    const magnitude =
      digits === undefined ? String(Math.abs(value)).replace("Infinity", "1e999") : String(BigInt(digits))
    return `${literal.startsWith("-") ? "-" : ""}${magnitude}`
  }

  /** Reads a key, or a value that is no object or list. Returns its end. */
  const readLiteral = (at: number): number => {
    const isKey = expected === "a key"
    const isQuoted = text[at] === '"' || (text[at] === "'" && json5 !== undefined)
    const [end, isStrictString] = isQuoted ? readString(at) : [findMatchEnd(bareWord, text, at), false]
    if (end === undefined) throw unexpectedCharError(at)
    let literal = text.slice(at, end)
    if (!isStrictString && (isKey || !strictWord.test(literal))) {
      literal = fromJson5(at, literal, isKey && !isQuoted)
      replaceRange(at, end, literal)
    }
    if (!isKey) return end
    const key = literal.includes("\\") ? (JSON.parse(literal) as string) : literal.slice(1, -1)
    const keys = openContainers.at(-1)!.keys!
    const firstOffset = keys.get(key)
    if (firstOffset !== undefined)
      throw errorAt(
        at,
        `the key ${quoteKey(key)} repeats the one at ${describeTextPosition(text, firstOffset)}: keep one of them`
      )
    keys.set(key, at)
    return end
  }

  const expectedAfterValue = (): Expected => (openContainers.length === 0 ? "the end" : '","')
  const isClosing = (at: number): boolean => {
    const innermost = openContainers.at(-1)
    return innermost !== undefined && text[at] === (innermost.keys === undefined ? "]" : "}")
  }

  for (let end = 0; ;) {
    const at = skipToToken(end)
    if (at > end && /[^ \t\r\n]/.test(text.slice(end, at))) replaceRange(end, at, " ")
    const char = text[at]
    const innermost = openContainers.at(-1)
    if (char === undefined) {
      if (expected === "the end") return output + text.slice(copiedUpTo)
      if (innermost === undefined) throw new SyntaxError("it is empty")
      throw errorAt(innermost.at, `this ${text[innermost.at]} is never closed: the text may have been cut off`)
    }
    end = at + 1
    const expectedMember: Expected = innermost?.keys === undefined ? "a value" : "a key"
    if (isClosing(at) && (expected === '","' || expected === expectedMember)) {
      openContainers.pop()
      expected = expectedAfterValue()
    } else if (expected === '","' && char === ",") {
      // drop a trailing comma
      if (isClosing(skipToToken(end))) replaceRange(at, end, "")
      expected = expectedMember
    } else if (expected === '":"' && char === ":") expected = "a value"
    else if (expected === "a value" && (char === "{" || char === "[")) {
      if (openContainers.length === maxDepth)
        throw new RangeError(`${describeTextPosition(text, at)}: nested too deeply: at most ${maxDepth} levels`)
      openContainers.push({ at, keys: char === "{" ? new Map() : undefined })
      expected = char === "{" ? "a key" : "a value"
    } else if (expected === "a value" || expected === "a key") {
      end = readLiteral(at)
      expected = expected === "a key" ? '":"' : expectedAfterValue()
    } else throw unexpectedCharError(at)
  }
}
