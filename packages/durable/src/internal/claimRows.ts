/**
 * The claims of `once` in an encrypted log. They last for ever, so they must outlive every key of the application.
 *
 * - **A key of their own.** A secret hides the name of each mailbox, and encrypts its rows. The log stores that secret
 *   encrypted, and under the newest key whenever an application opens it.
 * - **One secret for good.** The first claim makes it. A process that cannot read it claims nothing.
 *
 * Each identity has a mailbox.
 */
import { claimsSuffix } from "@toolscope/core/internal/shared/inbox"
import { LogError, Unreadable } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type { SqlClient } from "effect/sql/SqlClient"
import { createHmac, randomBytes } from "node:crypto"
import { make, type RowCodec } from "../Encryption.ts"
import { toLogError, runIdempotent } from "./failure.ts"
import { forceSyncCommit } from "./postgres.ts"

/**
 * The row of `toolscope_secrets` for claims. The id 0 is free, because the secrets of the index of writes count from 1.
 * `place` is the identity to which the encryption binds the row.
 */
export const claimsSecret = { id: 0, place: JSON.stringify(["claims"]) } as const

/** Says under which name and key the log stores a mailbox. */
export interface HiddenMailbox {
  readonly name: string
  readonly codec: RowCodec
}

export interface EncryptedClaims {
  /** Returns `undefined` if the log has no claim yet. */
  readonly find: (mailbox: string) => Effect.Effect<HiddenMailbox | undefined, LogError>
  readonly findOrMake: (mailbox: string) => Effect.Effect<HiddenMailbox, LogError>
}

const makeMailboxHider = (secret: string): ((mailbox: string) => HiddenMailbox) => {
  const derive = (text: string): Buffer => createHmac("sha256", secret).update(text).digest()
  const codec = make([derive("rows")])
  return (mailbox) => ({ name: derive(`name ${mailbox}`).toString("hex").slice(0, 32) + claimsSuffix, codec })
}

const unreadableSecretError = (mailbox: string): LogError => {
  const why = "no given key decrypts it: open the log once with the retired key after the new one, in your application"
  return new LogError({ reason: new Unreadable({ session: mailbox, row: "the secret of the claims", why }) })
}

export const makeEncryptedClaims = (sql: SqlClient, encryption: RowCodec): EncryptedClaims => {
  const { id: secretId, place } = claimsSecret
  let hideMailbox: ((mailbox: string) => HiddenMailbox) | undefined
  const find: EncryptedClaims["find"] = Effect.fnUntraced(function* (mailbox) {
    if (hideMailbox !== undefined) return hideMailbox(mailbox)
    const [row] = yield* runIdempotent(
      sql<{ readonly body: string }>`SELECT body FROM toolscope_secrets WHERE id = ${secretId}`
    )
    if (row === undefined) return undefined
    const secret = Result.try(() => encryption.decode(row.body, place))
    if (Result.isFailure(secret)) return yield* unreadableSecretError(mailbox)
    hideMailbox = makeMailboxHider(secret.success)
    return hideMailbox(mailbox)
  })
  const findOrMake: EncryptedClaims["findOrMake"] = Effect.fnUntraced(function* (mailbox) {
    const existing = yield* find(mailbox)
    if (existing !== undefined) return existing
    const secret = JSON.stringify(randomBytes(32).toString("base64"))
    const body = yield* Effect.try({ try: () => encryption.encode(secret, place), catch: toLogError })
    const row = sql.insert({ id: secretId, body })
    yield* runIdempotent(
      sql`INSERT INTO toolscope_secrets ${row} ON CONFLICT DO NOTHING RETURNING ${forceSyncCommit(sql)}`
    )
    return yield* findOrMake(mailbox)
  })
  return { find, findOrMake }
}
