/**
 * Measures a JSON text while it arrives, so that a reader can refuse it before it is parsed. A short value such as `{}`
 * takes twenty times its size in memory, so the number of bytes says little.
 */
const quote = 0x22
const backslash = 0x5c
const comma = 0x2c
const colon = 0x3a
const letterU = 0x75
const openBracket = 0x5b
const closeBracket = 0x5d
const openBrace = 0x7b
const closeBrace = 0x7d

const fnvPrime = 0x01000193

const countContinuationBytes = (leadByte: number): number =>
  Number(leadByte >= 0xc0) + Number(leadByte >= 0xe0) + Number(leadByte >= 0xf0)

export class JsonMeter {
  /** The deepest nesting so far. */
  depth = 0
  private readonly maxValues: number
  private readonly newKeyWeight: number
  private readonly keyHashes = new Set<number>()
  /** Random, so that a sender cannot choose keys with one hash. */
  private readonly seed = crypto.getRandomValues(new Int32Array(1))[0]!
  /** FNV-1a of the last string. */
  private hash = 0
  private values = 0
  private openLevels = 0
  private isInString = false
  private isAfterDigit = false
  private isEscaped = false
  private continuationBytesLeft = 0
  private characters = 0
  private stringStart = 0
  /** V8 stores a string with one byte for each character, or with two if any of them is beyond Latin-1. */
  private isTextWide = false
  private isStringWide = false
  private wideStringCharacters = 0

  /** A key that the text has not used before counts as `newKeyWeight` further values. An empty array or object counts twice, and a number half. */
  constructor(maxValues: number, newKeyWeight = 0) {
    this.maxValues = maxValues
    this.newKeyWeight = newKeyWeight
  }

  /** Once this is true, the meter reads no further. */
  get hasTooManyValues(): boolean {
    return this.values > this.maxValues
  }

  /** The bytes of heap that the decoded text and the strings parsed from it need together. */
  get heapBytes(): number {
    return this.characters * (this.isTextWide ? 3 : 2) + this.wideStringCharacters
  }

  add(bytes: Uint8Array): this {
    for (let i = 0; i < bytes.length && this.values <= this.maxValues; i++) {
      const byte = bytes[i]!
      if (byte < 0x80 && this.continuationBytesLeft === 0) this.characters++
      else this.addBeyondAscii(byte)
      if (this.isInString) this.addToString(byte)
      else this.addToStructure(byte)
    }
    return this
  }

  private addBeyondAscii(byte: number): void {
    const isExpected = this.continuationBytesLeft > 0
    if (isExpected && byte >= 0x80 && byte < 0xc0) {
      this.continuationBytesLeft--
      return
    }
    // Invalid UTF-8 becomes U+FFFD, which is wide too.
    const isLatin1 = !isExpected && (byte === 0xc2 || byte === 0xc3)
    if (!isLatin1) this.isTextWide = this.isStringWide = true
    this.continuationBytesLeft = countContinuationBytes(byte)
    this.characters += byte >= 0xf0 ? 2 : 1
  }

  private addToString(byte: number): void {
    this.hash = Math.imul(this.hash ^ byte, fnvPrime)
    if (this.isEscaped) {
      this.isEscaped = false
      this.isStringWide ||= byte === letterU
    } else if (byte === backslash) this.isEscaped = true
    else if (byte === quote) {
      this.isInString = false
      if (this.isStringWide) this.wideStringCharacters += this.characters - this.stringStart
    }
  }

  private addToStructure(byte: number): void {
    if (byte === quote) {
      this.isInString = true
      this.isStringWide = false
      this.stringStart = this.characters
      this.hash = this.seed
    } else if (byte === comma) this.values += this.isAfterDigit ? 0.5 : 1
    else if (byte === openBracket || byte === openBrace) {
      this.values++
      this.depth = Math.max(this.depth, ++this.openLevels)
    } else if (byte === closeBracket || byte === closeBrace) this.openLevels--
    else if (byte === colon && this.newKeyWeight > 0 && !this.keyHashes.has(this.hash)) {
      this.keyHashes.add(this.hash)
      this.values += this.newKeyWeight
    }
    this.isAfterDigit = byte >= 0x30 && byte <= 0x39
  }
}
