/**
 * Formats questions for the terminal. Prompts and parameters come from tools and models and may be hostile. So their control characters are
 * escaped, and each of their lines is indented, so that none looks like a line of ours.
 */
import type { Question } from "@toolscope/core"
import { escape } from "@toolscope/support/text"
import { hint } from "./answer.ts"

const maxChars = 10_000

/** Formats foreign text: indents its lines, and writes invisible characters as `\u001b`. */
export const foreign = (text: string): string => {
  const more = text.length - maxChars
  const shown = more <= 0 ? text : `${text.slice(0, maxChars)}\n… and ${more} more characters`
  return escape(shown).replaceAll("\t", " ").replaceAll("\n", "\n    ")
}

const line = (text: string): string => foreign(text.replaceAll(/(?<!\s)\s*\n\s*/g, " "))

export const describe = (question: Question.Question): string => {
  const { call, expiresAt, id, kind, params, prompt, tool } = question
  const by = [`call ${call}`, ...(tool === "" ? [] : [`tool ${tool}`]), id].map(line)
  if (expiresAt !== undefined) by.push(`until ${new Date(expiresAt).toISOString()}`)
  return [
    "",
    `? ${foreign(prompt)}`,
    `  ${by.join(" · ")}`,
    ...(kind === "approval" ? [`  parameters: ${foreign(JSON.stringify(params ?? {}, null, 2))}`] : []),
    `  answer with ${line(hint(question))}`,
    ""
  ].join("\n")
}

export const says = (text: string): string => `  ${foreign(text)}\n`
