/**
 * Servers quote a call in their errors, so a failed edit of `const timeout = 1000` speaks of a timeout. Such a word is no
 * evidence. A parameter that is just that word could hide the server's own, so only longer quotations count.
 */
import { saysMoreThanLossPhrase } from "@toolscope/core/internal/shared/reports"

const name = /[\p{L}\p{N}_$]+(?:-[\p{L}\p{N}_$]+)*/gu

const listTexts = (params: unknown): ReadonlyArray<string> => {
  const parts = new Set([params])
  for (const part of parts)
    if (typeof part === "object" && part !== null)
      for (const [key, value] of Object.entries(part)) parts.add(key).add(value)
  return [...parts].filter((part) => typeof part === "string")
}

/** Blanks the whole values of the parameters, and the names in them, wherever they contain words of a loss. */
export const withoutQuotations = (message: string, params: unknown): string => {
  const texts = listTexts(params).filter(saysMoreThanLossPhrase)
  // an error that says nothing else quotes nothing, and the call may only report an earlier one
  if (texts.some((text) => text.trim() === message.trim())) return message
  const names = new Set(texts.flatMap((text) => text.match(name) ?? []).filter(saysMoreThanLossPhrase))
  const values = texts.flatMap((text) => [text.trim(), JSON.stringify(text).slice(1, -1)])
  let rest = message
  for (const value of values.sort((a, b) => b.length - a.length)) rest = rest.replaceAll(value, "…")
  return rest.replace(name, (word) => (names.has(word) ? "…" : word))
}
