/**
 * Reads what a URL and the environment ask of TLS, as `psql` and the package `pg` do. The URL wins.
 *
 * - **Asked for means never plain.** Only `prefer` and `allow` accept a server without TLS.
 * - **The stricter of the two.** `pg` verifies every certificate, and `psql` only in its `verify-` modes or with a root.
 *   Release 0.3 read only the URL's `sslmode`, so every other setting falls back to the check of `psql`, with a warning.
 */
import * as Result from "effect/Result"

/** `chain` verifies the certificate, but not that it names the host. */
export type Check = "full" | "chain" | "none"

export interface Tls {
  readonly isOptional: boolean
  readonly check: Check
  /** The check for a certificate that fails the first one. */
  readonly fallback: Check
  /** The paths of files, by their options in `node:tls`. */
  readonly files: Readonly<Record<"ca" | "cert" | "crl" | "key", string | undefined>>
  /** Whether the system's authorities count beside `files.ca`, as they do for `pg`, which reads no `PGSSLROOTCERT`. */
  readonly keepsRoots: boolean
  readonly passphrase: string | undefined
}

type Settings = Readonly<Record<string, string | undefined>>

const optional: ReadonlyArray<string> = ["allow", "prefer"]
const modes: ReadonlyArray<string> = ["disable", ...optional, "require", "no-verify", "verify-ca", "verify-full"]
const switches = new Map([
  ["true", "require"],
  ["1", "require"],
  ["false", "disable"],
  ["0", "disable"]
])

const checkOfPsql = (mode: string, hasRoot: boolean): Check => {
  if (mode === "verify-full") return "full"
  if (hasRoot) return "chain"
  return mode === "verify-ca" ? "full" : "none"
}

const impliesTls = ({ requiressl, sslcert, sslkey, sslnegotiation, sslrootcert }: Settings): boolean =>
  (sslrootcert ?? sslcert ?? sslkey) !== undefined || sslnegotiation === "direct" || requiressl === "1"

/** The mode if the URL names none. A file in the environment asks for nothing, because it may be meant for another database. */
const impliedMode = (query: Settings, { PGREQUIRESSL, PGSSLMODE, PGSSLROOTCERT }: Settings): string => {
  const isAsked = impliesTls(query)
  if (PGSSLMODE !== undefined && !(isAsked && PGSSLMODE === "disable")) return PGSSLMODE
  return isAsked || PGREQUIRESSL === "1" || PGSSLROOTCERT === "system" ? "require" : "disable"
}

const nonEmpty = (settings: Iterable<readonly [string, string | undefined]>): Settings =>
  Object.fromEntries([...settings].filter(([, value]) => value !== ""))

/** Returns `undefined` for plain text, or says which setting is wrong. */
export const tlsOf = (url: URL, environment: Settings): Result.Result<Tls | undefined, string> => {
  const query = nonEmpty(url.searchParams)
  const { host = url.hostname, ssl, sslmode, sslpassword: passphrase, uselibpqcompat } = query
  // a Unix socket has no TLS, and `psql` ignores these variables there
  const env = /^(\/|%2f)/i.test(host) ? {} : nonEmpty(Object.entries(environment))
  const switched = ssl && (switches.get(ssl) ?? ssl)
  if (switched !== undefined && !modes.includes(switched))
    return Result.fail(`ssl in the URL must be true, false or no-verify, got "${switched}"`)
  const mode = sslmode ?? switched ?? impliedMode(query, env)
  if (!modes.includes(mode))
    return Result.fail(
      `${sslmode === undefined ? "PGSSLMODE" : "sslmode in the URL"} must be one of ${modes.join(", ")}, got "${mode}"`
    )
  const insists = switched !== undefined && !["disable", ...optional].includes(switched)
  if (mode === "disable")
    return insists
      ? Result.fail(`the URL has both ssl=${ssl!} and sslmode=disable: remove one`)
      : Result.succeed(undefined)

  const file = (name: string) => query[name] ?? env[`PG${name.toUpperCase()}`]
  const root = file("sslrootcert")
  const files = {
    ca: root === "system" ? undefined : root,
    // Prisma names the authority of the server here, without a key
    cert: file("sslkey") && file("sslcert"),
    crl: file("sslcrl"),
    key: file("sslkey")
  }
  const keepsRoots = sslmode !== undefined && query["sslrootcert"] === undefined && uselibpqcompat !== "true"
  const checking = (check: Check, fallback: Check = check) =>
    Result.succeed({
      isOptional: optional.includes(mode) && !insists && !impliesTls(query),
      keepsRoots,
      check,
      fallback,
      files,
      passphrase
    })
  if (mode === "no-verify") return checking("none")
  if (root === "system") return checking("full")
  const ofPsql = checkOfPsql(mode, root !== undefined)
  if (uselibpqcompat === "true") return checking(ofPsql)
  // `ssl=true` only turns TLS on, and must not weaken the check that the environment asks for
  const isStrict = sslmode !== undefined || (switched !== undefined && env["PGSSLMODE"]?.startsWith("verify-") === true)
  return checking("full", isStrict ? "full" : ofPsql)
}
