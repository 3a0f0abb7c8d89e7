/**
 * Finds the start of the JSON in an answer that arrives in pieces. JSON after other words may be a draft in thoughts whose closing tag is
 * still to come, so only thoughts and the fence of a code block may precede it.
 */

const closingTag = /<\/think(?:ing)?>/
/** Without an opening tag, only a line break shows that this one is not inside a string. */
const loneClosingTag = /\n<\/think(?:ing)?>|<\/think(?:ing)?>\r?\n/
const longestMark = "</thinking>\r\n".length

/** Returns a function that takes each piece, until it returns the JSON so far. */
export const makeOpening = (): ((piece: string) => string | undefined) => {
  let text = ""
  let awaited: RegExp | undefined
  return (piece) => {
    text += piece
    for (;;) {
      if (awaited !== undefined) {
        const end = awaited.exec(text)
        text = text.slice(end === null ? -longestMark : end.index + end[0].length)
        if (end === null) return undefined
        awaited = undefined
      }
      text = text.replace(/^\s*(?:```(?:json)? *\r?\n\s*)?/i, "")
      if (/^[{["]/.test(text)) return text
      if (/^<think(?:ing)?>/.test(text)) awaited = closingTag
      else if (text.length >= longestMark) awaited = loneClosingTag
      else return undefined
    }
  }
}
