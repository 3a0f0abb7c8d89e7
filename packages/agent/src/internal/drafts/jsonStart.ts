/**
 * Finds the start of the JSON in an answer that arrives in pieces. JSON after other words may be a draft in thoughts whose closing tag is
 * still to come, so only thoughts and the fence of a code block may precede it.
 */

const closingTag = /<\/think(?:ing)?>/
/** Without an opening tag, only a line break shows that this one is not inside a string. */
const loneClosingTag = /\n<\/think(?:ing)?>|<\/think(?:ing)?>\r?\n/
const longestTagLength = "</thinking>\r\n".length

/** Returns a function that takes each piece, until it returns the JSON so far. */
export const makeJsonStartFinder = (): ((piece: string) => string | undefined) => {
  let text = ""
  let awaitedTag: RegExp | undefined
  return (piece) => {
    text += piece
    for (;;) {
      if (awaitedTag !== undefined) {
        const tagMatch = awaitedTag.exec(text)
        // Drop the text up to the tag. Without a match, keep the tail, which may be the start of the tag.
        text = text.slice(tagMatch === null ? -longestTagLength : tagMatch.index + tagMatch[0].length)
        if (tagMatch === null) return undefined
        awaitedTag = undefined
      }
      text = text.replace(/^\s*(?:```(?:json)? *\r?\n\s*)?/i, "")
      if (/^[{["]/.test(text)) return text
      if (/^<think(?:ing)?>/.test(text)) awaitedTag = closingTag
      else if (text.length >= longestTagLength) awaitedTag = loneClosingTag
      else return undefined
    }
  }
}
