/**
 * Formats questions for the terminal. Prompts and parameters come from tools and models and may be hostile. So their control characters are
 * escaped, and each of their lines is indented, so that none looks like a line of ours.
 */
import type { Question } from "@toolscope/core"
import { escape } from "@toolscope/support/text"
import { hint } from "./answer.ts"

const maxChars = 10_000

/** Formats foreign text: indents its lines, and writes invisible characters as `\u001b`. */
export const foreign = (text: string, layOut = (shown: string) => shown): string => {
  const more = text.length - maxChars
  const shown = more <= 0 ? layOut(text) : `${text.slice(0, maxChars)}\n… and ${more} more characters`
  return escape(shown).replaceAll("\t", " ").replaceAll("\n", "\n    ")
}

const line = (text: string): string => foreign(text.replaceAll(/(?<!\s)\s*\n\s*/g, " "))

const cut = (value: unknown, chars: number): unknown => {
  if (typeof value === "string" && value.length > chars)
    return `${value.slice(0, chars)}… and ${value.length - chars} more characters`
  const items = Math.ceil(chars / 20)
  return Array.isArray(value) && value.length > items
    ? [...(value as ReadonlyArray<unknown>).slice(0, items), `… and ${value.length - items} more items`]
    : value
}

/** A line of indented JSON that ends with a text: its indent, its key if it has one, and that text. */
const lineWithText = /^( *)("(?:[^"\\]|\\.)*": )?("(?:[^"\\]|\\.)*"),?$/s

/** More lines than these could push the other parameters out of a terminal's history. */
const maxLines = 500

/** Shows a text with line breaks, such as a file, as its lines. The bar keeps them from passing for parameters. */
const unfold = (json: string): string => {
  const lines = json.split("\n").flatMap((line) => {
    const [, indent = "", key = "", text = '""'] = lineWithText.exec(line) ?? []
    const own = (JSON.parse(text) as string).split("\n")
    if (own.length === 1) return line
    return [`${indent}${key}(text)`, ...own.map((one) => `${indent}  | ${one.replaceAll("\t", "    ")}`)]
  })
  return lines.length > maxLines ? json : lines.join("\n")
}

/** Shortens long texts and lists until the whole fits, so that the body of a mail cannot hide its recipient. */
const fitted = (json: unknown): string => {
  let text = JSON.stringify(json, null, 2)
  for (let chars = maxChars * 0.8; text.length > maxChars && chars > 50; chars = Math.floor(chars / 2))
    text = JSON.stringify(json, (_, value: unknown) => cut(value, chars), 2)
  return text
}

/** Describes an approval: the parameters as they were written, and what the tool gets if that differs. */
export const parameterLines = (
  { effectiveParams, kind, params }: Question.Question,
  layOut?: (json: string) => string
): ReadonlyArray<string> => {
  if (kind !== "approval") return []
  const shown = (label: string, json: unknown) => `${label}: ${foreign(fitted(json), layOut)}`
  const written = shown("parameters", params ?? {})
  return effectiveParams === undefined ? [written] : [written, shown("the tool will get", effectiveParams)]
}

const isEditable = ({ effectiveParams, kind, params }: Question.Question): boolean =>
  kind === "approval" && Object.keys(effectiveParams ?? params ?? {}).length > 0

export const describe = (question: Question.Question): string => {
  const { call, expiresAt, id, prompt, tool } = question
  const by = [`call ${call}`, ...(tool === "" ? [] : [`tool ${tool}`]), id].map(line)
  if (expiresAt !== undefined) by.push(`until ${new Date(expiresAt).toISOString()}`)
  return [
    "",
    `? ${foreign(prompt)}`,
    `  ${by.join(" · ")}`,
    ...parameterLines(question, unfold).map((text) => `  ${text}`),
    `  answer with ${line(hint(question))}`,
    ...(isEditable(question) ? ['  to approve with changes, add them after y: y {"name": value}'] : []),
    ""
  ].join("\n")
}

export const says = (text: string): string => `  ${foreign(text)}\n`
