/**
 * Reads an `envFile`. Node's `parseEnv` makes the values, but skips or cuts whatever it does not understand. So we hand
 * it one whole entry at a time, and refuse the rest. Messages never show a value.
 */
import * as TextFile from "@toolscope/core/internal/shared/textFile"
import { parseEnv } from "node:util"

/** A line, or several if a quoted value spans them. */
const entries = /[^\S\n]*(?:#.*|(?:export[^\S\n]+)?([^=#\n]*)(?:=[^\S\n]*("[^"]*"|'[^']*'|`[^`]*`)?)?([^\n]*))\n?/gy

/** In double quotes, `\n` is a line break. */
const pathWithLineBreak = /^"(?:[A-Za-z]:|\.\.?|\\)(?=\\)[^"]*\\n/

const faultOf = (line: string, name: string, quoted: string | undefined, rest: string): string | undefined => {
  if (!line.includes("=") || !/^[^\s"'`]+$/.test(name)) return "expected NAME=value, or a comment that begins with #"
  if (quoted === undefined) {
    if (/^["'`]/.test(rest)) return `the value of ${name} has no closing quote`
    return /^[^#]*[^\s#]#/.test(line.slice(line.indexOf("=") + 1)) || /^[^=]*=#\S/.test(line)
      ? `# would cut the value of ${name} short: put the value in quotes, or a space before the comment`
      : undefined
  }
  if (!/^\s*(?:#|$)/.test(rest))
    return `text follows the closing quote of ${name}: put the value in quotes of a kind that it does not contain`
  return pathWithLineBreak.test(quoted) ? `stray backslash in ${name}: put a Windows path in single quotes` : undefined
}

/** Throws a `SyntaxError` that names the line. */
export const readEnvFile = (bytes: Uint8Array): { readonly [name: string]: string } => {
  const text = TextFile.decode(bytes).replaceAll(/\r\n?/g, "\n")
  const found = new Map<string, { readonly line: number; readonly value: string }>()
  let next = 1
  for (const [entry, key, quoted, rest = ""] of text.matchAll(entries)) {
    const line = next
    next += entry.split("\n").length - 1
    if (key === undefined || entry.trim() === "") continue
    const name = key.trim()
    const fault = faultOf(entry, name, quoted, rest)
    if (fault !== undefined) throw new SyntaxError(`line ${line}: ${fault}`)
    const value = parseEnv(`value=${quoted ?? rest}`)["value"] ?? ""
    const first = found.get(name) ?? { line, value }
    if (first.value !== value)
      throw new SyntaxError(`line ${line}: ${name} has another value in line ${first.line}: keep one of them`)
    found.set(name, first)
  }
  return Object.fromEntries([...found].map(([name, { value }]) => [name, value]))
}
