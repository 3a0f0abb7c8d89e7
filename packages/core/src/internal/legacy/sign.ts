/**
 * Signs snapshots.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import { isRecord } from "../data/json/json.ts"
import type { Snapshot } from "./format.ts"

/**
 * The key that signs snapshots. If there is one, only snapshots with its signature are resumed. Default: none.
 *
 * @deprecated Store the run in a log: see `Session.run`.
 * @category Deprecated
 * @since 0.1.0
 */
export const Key: Context.Reference<Redacted.Redacted | undefined> = Context.Reference<Redacted.Redacted | undefined>(
  "@toolscope/core/Snapshot/Key",
  { defaultValue: () => undefined }
)

/**
 * Signs a snapshot with the {@link Key}, if there is one.
 *
 * @deprecated Store the run in a log: see `Session.run`.
 * @category Deprecated
 * @since 0.1.0
 */
export const sign = (snapshot: Snapshot): Effect.Effect<Snapshot> =>
  Effect.flatMap(Key, (key) =>
    key === undefined
      ? Effect.succeed(snapshot)
      : Effect.map(signatureOf(snapshot, key), (signature) => ({ ...snapshot, signature }))
  )

export const signatureOf = ({ signature: _, ...rest }: Snapshot, key: Redacted.Redacted): Effect.Effect<string> =>
  Effect.promise(async () => {
    const toBytes = (text: string) => new TextEncoder().encode(text)
    const algorithm = { name: "HMAC", hash: "SHA-256" }
    const hmacKey = await crypto.subtle.importKey("raw", toBytes(Redacted.value(key)), algorithm, false, ["sign"])
    const signature = await crypto.subtle.sign("HMAC", hmacKey, toBytes(JSON.stringify(rest, sortKeys)))
    return btoa(String.fromCharCode(...new Uint8Array(signature)))
  })

/** A database may store the keys of an object in another order. */
const sortKeys = (_key: string, value: unknown): unknown =>
  isRecord(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value
