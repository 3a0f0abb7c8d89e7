/**
 * Counts the values of a JSON text while it arrives. Their number, and not that of the bytes, decides how much time and
 * memory a body costs.
 */
const [quote, backslash, comma, bracket, brace, colon] = [0x22, 0x5c, 0x2c, 0x5b, 0x7b, 0x3a]

/** A key that the text has not used before costs about as much as so many values. */
const newKeyWeight = 8

/** The returned function takes the next bytes, and says whether there are more than `most`. An empty array or object counts twice. */
export const countValues = (most: number): ((bytes: Uint8Array) => boolean) => {
  const keys = new Set<number>()
  // random, so that a sender cannot choose keys with one hash
  const seed = crypto.getRandomValues(new Int32Array(1))[0]!
  /** FNV-1a of the last string. */
  let hash = seed
  let count = 0
  let isInString = false
  let isEscaped = false
  return (bytes) => {
    for (let i = 0; i < bytes.length && count <= most; i++) {
      const byte = bytes[i]!
      if (isInString) hash = Math.imul(hash ^ byte, 0x01000193)
      else if (byte === quote) hash = seed
      if (isEscaped) isEscaped = false
      else if (byte === quote) isInString = !isInString
      else if (isInString) isEscaped = byte === backslash
      else if (byte === comma || byte === bracket || byte === brace) count++
      else if (byte === colon && !keys.has(hash)) {
        keys.add(hash)
        count += newKeyWeight
      }
    }
    return count > most
  }
}
