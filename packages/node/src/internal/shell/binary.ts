/**
 * Tells binary data from text by its control bytes.
 *
 * Invalid UTF-8 proves nothing, because Latin-1 text has that too. Nor do a few kinds of control bytes: `find -print0` separates by NUL, and other
 * programs by 0x01 or 0x1f. But programs, images and archives have nearly all kinds, and many of them.
 */

/** NUL, the bell up to the carriage return, and escape occur in text. */
const isRareInText = (byte: number): boolean =>
  byte < 0x20 && byte !== 0 && byte !== 0x1b && (byte < 0x07 || byte > 0x0d)

const minKinds = 12
const minShare = 0.01

export class ByteCensus {
  bytes = 0
  private rareBytes = 0
  private readonly rareKinds = new Set<number>()

  /** `text` is the decoded chunk. Without a replacement character there, the chunk has no control byte to count. */
  add(chunk: Uint8Array, text: string): this {
    this.bytes += chunk.length
    if (!text.includes("\ufffd")) return this
    for (let i = 0; i < chunk.length; i++) {
      const byte = chunk[i]!
      if (!isRareInText(byte)) continue
      this.rareBytes++
      if (this.rareKinds.size < minKinds) this.rareKinds.add(byte)
    }
    return this
  }

  get isBinary(): boolean {
    return this.rareKinds.size >= minKinds && this.rareBytes >= minShare * this.bytes
  }
}
