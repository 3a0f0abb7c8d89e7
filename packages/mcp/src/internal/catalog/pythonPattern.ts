/**
 * Reads a pattern as Python's `re` does, or as the Rust library behind pydantic. Where those two differ, it follows the one that accepts more.
 */
const word = String.raw`\p{L}\p{N}\p{M}\p{Pc}\p{Alphabetic}\p{Join_Control}`
const space = String.raw`\s\x1c-\x1f\x85`
const textEnd = String.raw`(?![\s\S])`
const boundary = `(?<=[${word}])(?![${word}])|(?<![${word}])(?=[${word}])`

type Table = ReadonlyMap<string, string>

const inSets: Table = new Map([
  ["\\w", word],
  ["\\d", String.raw`\p{Nd}`],
  ["\\D", String.raw`\P{Nd}`],
  ["\\s", space],
  ["-", "\\-"],
  ["]", "\\]"]
])

const outsideSets: Table = new Map([
  ...[...inSets].map(([token, members]) => [token, `[${members}]`] as const),
  ["\\W", `[^${word}]`],
  ["\\b", `(?:${boundary})`],
  ["\\B", `(?!${boundary})`],
  ["\\A", String.raw`(?<![\s\S])`],
  ["\\Z", textEnd],
  ["\\z", textEnd],
  ["(?P<", "(?<"],
  ["{", "\\{"],
  ["}", "\\}"]
])

const escape = String.raw`\\[pPu]\{[^}]*\}|\\[pP][A-Z]|\\.`
const tokens = new RegExp(String.raw`${escape}|\[\^?\]?(?:\\.|[^\]\\])*\]|\(\?P<|\{(?:\d+,?\d*|,\d+)\}|.`, "gsu")
const members = new RegExp(`${escape}|.`, "gsu")

/** Both libraries let a backslash stand before any punctuation. */
const asUnicode = (token: string): string => {
  if (/^\\[pP][A-Z]$/.test(token)) return `${token.slice(0, 2)}{${token[2]!}}`
  return /^\\[^a-z\d]$/i.test(token) ? `\\u{${token.codePointAt(1)!.toString(16)}}` : token
}

const isClass = (token: string | undefined): boolean => token !== undefined && /^\\[wdsp]/i.test(token)

/** Rust reads `[` in a set as a further set, which a later `]` must close. */
const translateSet = (set: string, mayNest: boolean): string => {
  const opening = set.startsWith("[^") ? "[^" : "["
  const all: ReadonlyArray<string> = set.slice(opening.length, -1).match(members) ?? []
  const hasOperators = all.some((one, i) => (mayNest && one === "[") || (/^[&~]$/.test(one) && all[i + 1] === one))
  if (hasOperators) throw new SyntaxError("a set inside a set")
  const isRange = (i: number): boolean => all[i] === "-" && !isClass(all[i - 1]) && !isClass(all[i + 1])
  if (opening === "[^" && all.includes("\\W")) throw new SyntaxError("a negation inside a negated set")
  return `${opening}${all.map((one, i) => (isRange(i) ? one : (inSets.get(one) ?? asUnicode(one)))).join("")}]`
}

const translate = (token: string, flags: string, mayNest: boolean): string => {
  if (token === "$") return flags.includes("m") ? token : `(?=\\n?${textEnd})`
  if (token === ".") return flags.includes("s") ? token : "[^\\n]"
  if (token.startsWith("{,")) return `{0${token.slice(1)}`
  if (token.startsWith("[") && token.length > 1) return translateSet(token, mayNest)
  return outsideSets.get(token) ?? asUnicode(token)
}

/** Returns `undefined` for syntax that JavaScript lacks, such as `(?x)`, `a++` or `[[:alpha:]]`. */
export const readAsPython = (pattern: string): RegExp | undefined => {
  const [opening = "", letters = ""] = /^\(\?([imsu]+)\)/.exec(pattern) ?? []
  const flags = [...new Set(`${letters}u`)].join("")
  const all: ReadonlyArray<string> = pattern.slice(opening.length).match(tokens) ?? []
  try {
    return new RegExp(all.map((token) => translate(token, flags, all.includes("]"))).join(""), flags)
  } catch {
    return undefined
  }
}
