/**
 * Counts the values of a JSON text while it arrives. Their number, and not that of the bytes, decides how much time and
 * memory a body costs.
 */
const [quote, backslash, comma, bracket, brace] = [0x22, 0x5c, 0x2c, 0x5b, 0x7b]

/** The returned function takes the next bytes, and says whether there are more than `most`. An empty array or object counts twice. */
export const countValues = (most: number): ((bytes: Uint8Array) => boolean) => {
  let count = 0
  let isInString = false
  let isEscaped = false
  return (bytes) => {
    for (let i = 0; i < bytes.length && count <= most; i++) {
      const byte = bytes[i]
      if (isEscaped) isEscaped = false
      else if (byte === quote) isInString = !isInString
      else if (isInString) isEscaped = byte === backslash
      else if (byte === comma || byte === bracket || byte === brace) count++
    }
    return count > most
  }
}
