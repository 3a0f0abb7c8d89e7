/**
 * A synchronous hash for every runtime. `node:crypto` is missing in browsers, and Web Crypto only returns promises.
 */
import { sha256 as hash } from "@noble/hashes/sha2.js"
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js"

/** The SHA-256 of bytes, or of a text's UTF-8, as 64 hexadecimal digits. */
export const sha256 = (data: string | Uint8Array): string =>
  bytesToHex(hash(typeof data === "string" ? utf8ToBytes(data) : data))
