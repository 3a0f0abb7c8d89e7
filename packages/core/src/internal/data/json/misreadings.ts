/**
 * Finds what a parser of JSON with comments, or of JSON5, would misread in silence: a repeated key, a long integer, and a
 * backslash in a Windows path.
 *
 * - **The parser owns the grammar.** This pass accepts any other mistake, and the parser then reports it.
 * - **No values in messages.** A configuration may hold secrets, so an error shows a key at most.
 * - **Linear and flat.** We keep no tokens and do not recurse, so a huge or deep text cannot exhaust heap or stack.
 */
import { describeTextPosition } from "./textPosition.ts"

export interface Dialect {
  readonly parse: (text: string) => unknown
  /** Matches a backslash in a string that begins no escape of this dialect. */
  readonly strayEscape: RegExp
  /** Matches the start of a string up to a backslash that seems to belong to a path: `"C:\temp"` is valid JSON with a tab. */
  readonly pathStart: RegExp
}

export interface Reviewed {
  /** The text with ordinary spaces for those that JSON lacks, which come with pasted text. */
  readonly plain: string
  /** The same text with its long integers as decimal strings, or `undefined` if it has none. */
  readonly quoted: string | undefined
}

const integer = /^(?:\+|(-))?(?:(0x[\da-f]+)|(\d+)(?:\.0*)?)$/i

const errorAt = (text: string, offset: number, why: string): SyntaxError =>
  new SyntaxError(`${describeTextPosition(text, offset)}: ${why}`)

const matchesAt = (pattern: RegExp, text: string, offset: number): boolean => {
  pattern.lastIndex = offset
  return pattern.test(text)
}

/** A regular expression for a whole string would run out of stack on megabytes of escapes. */
const findStringEnd = (text: string, start: number, { pathStart, strayEscape }: Dialect): number => {
  const stray = (offset: number) => errorAt(text, offset, "stray backslash: write \\\\ for a backslash, or / in a path")
  if (matchesAt(pathStart, text, start)) throw stray(pathStart.lastIndex)
  const special = /\\(?:\r\n|[^])|["'\n\r]/g
  special.lastIndex = start + 1
  for (let match = special.exec(text); match !== null; match = special.exec(text)) {
    if (match[0] === text[start]) return special.lastIndex
    if (match[0] === "\n" || match[0] === "\r") break
    if (matchesAt(strayEscape, text, match.index)) throw stray(match.index)
  }
  // The string has no end, so the rest is no longer ours to judge.
  return text.length
}

const decodeKey = (literal: string, { parse }: Dialect): string => {
  if (!literal.includes("\\")) return /^["']/.test(literal) ? literal.slice(1, -1) : literal
  try {
    return Object.keys(parse(`{${literal}:0}`) as object)[0]!
  } catch {
    // the parser will refuse the whole text, with the right position
    return literal
  }
}

/** Throws a `SyntaxError` that names the position, or a `RangeError` if the text is nested too deeply. */
export const reviewJson = (text: string, dialect: Dialect, maxDepth: number): Reviewed => {
  const tokens = /(\/\/.*|\/\*[^]*?(?:\*\/|$))|([^\S \t\r\n])|["':[\]{}]|[^\s,:[\]{}"'/]+/g
  /** For each open object the offsets of its keys, and `undefined` for each open list. */
  const open: Array<Map<string, number> | undefined> = []
  let previous = { start: 0, end: 0 }
  let plain = ""
  let quoted = ""
  let copiedUpTo = 0
  let hasLongInteger = false
  const replaceToken = (start: number, inPlain: string, inQuoted: string = inPlain): void => {
    plain += text.slice(copiedUpTo, start) + inPlain
    quoted += text.slice(copiedUpTo, start) + inQuoted
    copiedUpTo = tokens.lastIndex
  }
  const recordKey = (keys: Map<string, number>): void => {
    const key = decodeKey(text.slice(previous.start, previous.end), dialect)
    const firstOffset = keys.get(key)
    if (firstOffset === undefined) return void keys.set(key, previous.start)
    const shownKey = JSON.stringify(key.length > 60 ? `${key.slice(0, 60)}…` : key)
    const why = `the key ${shownKey} repeats the one at ${describeTextPosition(text, firstOffset)}: keep one of them`
    throw errorAt(text, previous.start, why)
  }

  for (let match = tokens.exec(text); match !== null; match = tokens.exec(text)) {
    const { 0: token, 1: comment, 2: oddSpace, index: start } = match
    // a line separator also ends a line comment
    if (oddSpace !== undefined) replaceToken(start, /[\u2028\u2029]/.test(token) ? "\n" : " ")
    if (comment !== undefined || oddSpace !== undefined) continue
    const keys = open.at(-1)
    if (token === '"' || token === "'") tokens.lastIndex = findStringEnd(text, start, dialect)
    else if (token === ":" && keys !== undefined) recordKey(keys)
    else if (token === "}" || token === "]") open.pop()
    else if (token === "{" || token === "[") {
      if (open.push(token === "{" ? new Map() : undefined) > maxDepth)
        throw new RangeError(`${describeTextPosition(text, start)}: nested too deeply: at most ${maxDepth} levels`)
    } else if (token.length >= 16) {
      const [, minus = "", hex, decimal] = integer.exec(token) ?? []
      if (Number(hex ?? decimal) > Number.MAX_SAFE_INTEGER) {
        hasLongInteger = true
        replaceToken(start, token, `"${minus}${decimal ?? BigInt(hex!)}"`)
      }
    }
    previous = { start, end: tokens.lastIndex }
  }
  const rest = text.slice(copiedUpTo)
  return { plain: plain + rest, quoted: hasLongInteger ? quoted + rest : undefined }
}
