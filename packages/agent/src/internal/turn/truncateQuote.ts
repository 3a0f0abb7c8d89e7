/**
 * Cuts what a notice quotes.
 */

/** A notice quotes at most so many characters of the parameters of a call, and of its result. */
const maxQuotedChars = 2_000

export const truncateQuote = (text: string): string =>
  text.length > maxQuotedChars ? `${text.slice(0, maxQuotedChars).toWellFormed()}…` : text
