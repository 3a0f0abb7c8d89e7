/**
 * Encrypts the rows of a log, so that whoever reads the database learns neither parameters nor values nor answers.
 *
 * AES-256-GCM also authenticates each row together with its place (session and number): a row that somebody has changed, moved or copied cannot be
 * read any more, and fails as `Unreadable`, as does a deleted one. Nobody notices if unused answers, the last rows of a session, or all of them, are deleted.
 *
 * The ids of sessions and questions, the times of the rows, and the kind and state of each entry of the inbox stay readable. The runners of a cluster
 * use the same key for the inputs and results that they store. For a key service or another cipher, pass your own {@link RowCodec}.
 *
 * @category Encryption
 * @since 0.1.0
 */
import * as Redacted from "effect/Redacted"
import { createCipheriv, createDecipheriv, createHash, createSecretKey, randomBytes } from "node:crypto"

/**
 * 32 random bytes, or these in base64: `openssl rand -base64 32`.
 *
 * @since 0.1.0
 */
export type Key = Uint8Array | string | Redacted.Redacted<Uint8Array | string>

/**
 * Turns the text of a row into what the database stores, and back. `place` names the row: bind it to the text, so that nobody can move the row.
 * `decode` throws if the text is not what `encode` returned for this place. `encode` must not return JSON, because the log
 * treats JSON rows as unencrypted.
 *
 * @since 0.1.0
 */
export interface RowCodec {
  readonly encode: (text: string, place: string) => string
  readonly decode: (stored: string, place: string) => string
}

const keyBytes = 32
const nonceBytes = 12
const tagBytes = 16
const algorithm = "aes-256-gcm"

/**
 * Encrypts rows with the first key, and decrypts them with whichever key wrote them. To replace a key, put the new one in front, and remove the old
 * one when its last session is deleted. The claims of `once` move to the new key as soon as a process opens the log with both.
 * The console, and commands that only read, move nothing.
 *
 * If several processes share the log, give all of them `[oldKey, newKey]` first, so that each can read what the others write next. For the command, write
 * `TOOLSCOPE_LOG_KEY=NEW,OLD`. To encrypt an existing log, finish its sessions and start a new one.
 *
 * A person's answers and closings are stored under the first key of the command or console that takes them, and their session needs that key from then on.
 * So put the new key in front there too, before you wait for the last old session. Merely looking with the old key in front does no harm.
 *
 * A log refuses a wrong key. Opening fails as `Unreadable` if your keys decrypt none of the sampled rows, which include
 * the ten newest. An empty log accepts any key.
 *
 * @example
 * ```ts
 * import { Encryption } from "@toolscope/durable"
 * import { randomBytes } from "node:crypto"
 *
 * const [old, current] = [randomBytes(32), randomBytes(32)]
 * const row = Encryption.make([old]).encode("a secret", "trip-7")
 * console.log(Encryption.make([current, old]).decode(row, "trip-7")) // => a secret
 * ```
 *
 * @category Constructors
 * @since 0.1.0
 */
export const make = (keys: readonly [Key, ...ReadonlyArray<Key>]): RowCodec => {
  const rawKeys = keys.map(decodeKey)
  // Build each key object once. Given raw bytes, Node would validate them for each row, which costs more than the
  // cipher.
  const keysById = new Map(rawKeys.map((key) => [computeKeyId(key), createSecretKey(key)]))
  const currentKeyId = computeKeyId(rawKeys[0]!)
  const currentKey = keysById.get(currentKeyId)!
  return {
    encode: (text, place) => {
      const nonce = randomBytes(nonceBytes)
      const cipher = createCipheriv(algorithm, currentKey, nonce).setAAD(Buffer.from(place))
      const sealed = Buffer.concat([nonce, cipher.update(text, "utf8"), cipher.final(), cipher.getAuthTag()])
      return `${currentKeyId}.${sealed.toString("base64")}`
    },
    decode: (stored, place) => {
      const dotIndex = stored.indexOf(".")
      const keyId = stored.slice(0, dotIndex)
      if (dotIndex === -1 || !/^[0-9a-f]{8}$/.test(keyId)) throw new Error("it is not encrypted")
      const key = keysById.get(keyId)
      if (key === undefined) throw new Error(`it needs the key ${keyId}; given: ${[...keysById.keys()].join(", ")}`)
      const sealed = Buffer.from(stored.slice(dotIndex + 1), "base64")
      try {
        const tag = sealed.subarray(-tagBytes)
        const cipher = createDecipheriv(algorithm, key, sealed.subarray(0, nonceBytes), { authTagLength: tagBytes })
        cipher.setAAD(Buffer.from(place)).setAuthTag(tag)
        return cipher.update(sealed.subarray(nonceBytes, -tagBytes), undefined, "utf8") + cipher.final("utf8")
      } catch {
        throw new Error("somebody has changed or moved it")
      }
    }
  }
}

const decodeKey = (key: Key): Buffer => {
  const unredacted = Redacted.isRedacted(key) ? Redacted.value(key) : key
  const bytes = typeof unredacted === "string" ? Buffer.from(unredacted, "base64") : Buffer.from(unredacted)
  if (bytes.length === keyBytes) return bytes
  throw new RangeError(`a key has ${keyBytes} bytes, got ${bytes.length}: make one with \`openssl rand -base64 32\``)
}

/** Identifies a key in the rows that it wrote, and reveals nothing about it. */
const computeKeyId = (key: Buffer): string =>
  createHash("sha256").update("toolscope key id").update(key).digest("hex").slice(0, 8)
