/**
 * The claims of `once` in an encrypted log. They last for ever, so they must outlive every key of the application.
 *
 * - **A key of their own.** A secret hides the name of each mailbox, and encrypts its rows. The log stores that secret
 *   encrypted, and under the newest key whenever an application opens it.
 * - **One secret for good.** The first claim makes it. A process that cannot read it claims nothing.
 */
import { claimsSuffix } from "@toolscope/core/internal/shared/inbox"
import { LogError, Unreadable } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type { SqlClient } from "effect/sql/SqlClient"
import { createHmac, randomBytes } from "node:crypto"
import { make, type RowCodec } from "../Encryption.ts"
import { toLogError, use } from "./failure.ts"
import { durably } from "./postgres.ts"

/** The secrets of the index of writes count from 1. */
export const claimsSecret = { id: 0, place: JSON.stringify(["claims"]) } as const

/** Says under which name and key the log stores a mailbox. */
export interface Hiding {
  readonly name: string
  readonly codec: RowCodec
}

export interface ClaimRows {
  /** Returns `undefined` if the log has no claim yet. */
  readonly find: (mailbox: string) => Effect.Effect<Hiding | undefined, LogError>
  readonly findOrMake: (mailbox: string) => Effect.Effect<Hiding, LogError>
}

const hidingBy = (secret: string): ((mailbox: string) => Hiding) => {
  const derive = (text: string): Buffer => createHmac("sha256", secret).update(text).digest()
  const codec = make([derive("rows")])
  return (mailbox) => ({ name: derive(`name ${mailbox}`).toString("hex").slice(0, 32) + claimsSuffix, codec })
}

const unreadable = (mailbox: string): LogError => {
  const why = "no given key decrypts it: open the log once with the retired key after the new one, in your application"
  return new LogError({ reason: new Unreadable({ session: mailbox, row: "the secret of the claims", why }) })
}

export const makeClaimRows = (sql: SqlClient, encryption: RowCodec): ClaimRows => {
  const { id: secretId, place } = claimsSecret
  let hide: ((mailbox: string) => Hiding) | undefined
  const find: ClaimRows["find"] = Effect.fnUntraced(function* (mailbox) {
    if (hide !== undefined) return hide(mailbox)
    const [row] = yield* use(sql<{ readonly body: string }>`SELECT body FROM toolscope_secrets WHERE id = ${secretId}`)
    if (row === undefined) return undefined
    const secret = Result.try(() => encryption.decode(row.body, place))
    if (Result.isFailure(secret)) return yield* unreadable(mailbox)
    hide = hidingBy(secret.success)
    return hide(mailbox)
  })
  const findOrMake: ClaimRows["findOrMake"] = Effect.fnUntraced(function* (mailbox) {
    const found = yield* find(mailbox)
    if (found !== undefined) return found
    const secret = JSON.stringify(randomBytes(32).toString("base64"))
    const body = yield* Effect.try({ try: () => encryption.encode(secret, place), catch: toLogError })
    const row = sql.insert({ id: secretId, body })
    yield* use(sql`INSERT INTO toolscope_secrets ${row} ON CONFLICT DO NOTHING RETURNING ${durably(sql)}`)
    return yield* findOrMake(mailbox)
  })
  return { find, findOrMake }
}
