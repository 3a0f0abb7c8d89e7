/**
 * Counts the values of a JSON text while it arrives. Their number, and not that of the bytes, decides how much time and
 * memory a body costs.
 */
const quote = 0x22
const backslash = 0x5c
const comma = 0x2c
const bracket = 0x5b
const brace = 0x7b
const colon = 0x3a

const fnvPrime = 0x01000193

/** A key that the text has not used before costs about as much as this many values. */
const newKeyWeight = 8

/** The returned function takes the next bytes, and says whether there are more than `maxValues`. An empty array or object counts twice. */
export const makeValueLimitCheck = (maxValues: number): ((bytes: Uint8Array) => boolean) => {
  const keyHashes = new Set<number>()
  // random, so that a sender cannot choose keys with one hash
  const seed = crypto.getRandomValues(new Int32Array(1))[0]!
  /** FNV-1a of the last string. */
  let hash = seed
  let count = 0
  let isInString = false
  let isEscaped = false
  return (bytes) => {
    for (let i = 0; i < bytes.length && count <= maxValues; i++) {
      const byte = bytes[i]!
      if (isInString) hash = Math.imul(hash ^ byte, fnvPrime)
      else if (byte === quote) hash = seed
      if (isEscaped) isEscaped = false
      else if (byte === quote) isInString = !isInString
      else if (isInString) isEscaped = byte === backslash
      else if (byte === comma || byte === bracket || byte === brace) count++
      else if (byte === colon && !keyHashes.has(hash)) {
        keyHashes.add(hash)
        count += newKeyWeight
      }
    }
    return count > maxValues
  }
}
