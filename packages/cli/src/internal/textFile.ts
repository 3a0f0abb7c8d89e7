/**
 * Decodes plan and configuration files strictly, because guessing the wrong encoding would silently corrupt parameters.
 */

/** Reads UTF-8, or UTF-16 with a byte order mark, as Windows PowerShell writes it. Throws for anything else. */
export const decodeText = (bytes: Uint8Array): string => {
  const encoding = bytes[0] === 0xff && bytes[1] === 0xfe ? "utf-16le" : "utf-8"
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes)
  } catch {
    throw new Error("its encoding is unknown: save it as UTF-8")
  }
}
