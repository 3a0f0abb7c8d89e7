/**
 * Cuts what a notice quotes.
 */

/** A notice quotes at most so many characters of the parameters of a call, and of its result. */
const maxQuotedChars = 2_000

/** Copies the quoted part, because a slice would keep the whole text alive. */
export const truncateQuote = (text: string): string =>
  text.length > maxQuotedChars ? `${Array.from(text.slice(0, maxQuotedChars).toWellFormed()).join("")}…` : text
