/**
 * Reads what a URL and the environment ask of TLS, as `psql` and the package `pg` do. The URL wins.
 *
 * - **Asked for means never plain.** Only `prefer` and `allow` accept a server without TLS.
 * - **Verified unless waived.** Only `no-verify` and `uselibpqcompat=true` accept a certificate that cannot be verified.
 */
import * as Result from "effect/Result"

/** `chain` verifies the certificate, but not that it names the host. */
export type CertificateCheck = "full" | "chain" | "none"

export interface TlsSettings {
  readonly isOptional: boolean
  readonly check: CertificateCheck
  /** The paths of files, by their options in `node:tls`. */
  readonly files: Readonly<Record<"ca" | "cert" | "crl" | "key", string | undefined>>
  /** Whether the system's authorities count beside `files.ca`, as they do for `pg`, which reads no `PGSSLROOTCERT`. */
  readonly keepsSystemRoots: boolean
  readonly passphrase: string | undefined
}

type Settings = Readonly<Record<string, string | undefined>>

const optionalModes: ReadonlyArray<string> = ["allow", "prefer"]
const validModes: ReadonlyArray<string> = [
  "disable",
  ...optionalModes,
  "require",
  "no-verify",
  "verify-ca",
  "verify-full"
]
/** The modes for which the values of the parameter `ssl` stand. */
const modeBySslValue = new Map([
  ["true", "require"],
  ["1", "require"],
  ["false", "disable"],
  ["0", "disable"]
])

const checkUsedByPsql = (mode: string, hasRootCert: boolean): CertificateCheck => {
  if (mode === "verify-full") return "full"
  if (hasRootCert) return "chain"
  return mode === "verify-ca" ? "full" : "none"
}

const impliesTls = ({ requiressl, sslcert, sslkey, sslnegotiation, sslrootcert }: Settings): boolean =>
  (sslrootcert ?? sslcert ?? sslkey) !== undefined || sslnegotiation === "direct" || requiressl === "1"

/**
 * The mode if the URL names none. A certificate file that only the environment names does not turn TLS on, because it
 * may be meant for another database.
 */
const impliedMode = (query: Settings, { PGREQUIRESSL, PGSSLMODE, PGSSLROOTCERT }: Settings): string => {
  const urlImpliesTls = impliesTls(query)
  if (PGSSLMODE !== undefined && !(urlImpliesTls && PGSSLMODE === "disable")) return PGSSLMODE
  return urlImpliesTls || PGREQUIRESSL === "1" || PGSSLROOTCERT === "system" ? "require" : "disable"
}

const withoutEmptyValues = (settings: Iterable<readonly [string, string | undefined]>): Settings =>
  Object.fromEntries([...settings].filter(([, value]) => value !== ""))

/** Returns `undefined` for plain text, or says which setting is wrong. */
export const resolveTlsSettings = (url: URL, environment: Settings): Result.Result<TlsSettings | undefined, string> => {
  const query = withoutEmptyValues(url.searchParams)
  const { host = url.hostname, ssl, sslmode, sslpassword: passphrase, uselibpqcompat } = query
  // Ignore the environment for a Unix socket, which has no TLS. `psql` does the same.
  const isUnixSocket = /^(\/|%2f)/i.test(host)
  const env = isUnixSocket ? {} : withoutEmptyValues(Object.entries(environment))
  const modeFromSsl = ssl && (modeBySslValue.get(ssl) ?? ssl)
  if (modeFromSsl !== undefined && !validModes.includes(modeFromSsl))
    return Result.fail(`ssl in the URL must be true, false or no-verify, got "${modeFromSsl}"`)
  const mode = sslmode ?? modeFromSsl ?? impliedMode(query, env)
  if (!validModes.includes(mode))
    return Result.fail(
      `${sslmode === undefined ? "PGSSLMODE" : "sslmode in the URL"} must be one of ${validModes.join(", ")}, got "${mode}"`
    )
  const sslRequiresTls = modeFromSsl !== undefined && !["disable", ...optionalModes].includes(modeFromSsl)
  if (mode === "disable")
    return sslRequiresTls
      ? Result.fail(`the URL has both ssl=${ssl!} and sslmode=disable: remove one`)
      : Result.succeed(undefined)

  const findFilePath = (name: string) => query[name] ?? env[`PG${name.toUpperCase()}`]
  const rootCert = findFilePath("sslrootcert")
  const files = {
    ca: rootCert === "system" ? undefined : rootCert,
    // Ignore `sslcert` without `sslkey`. In Prisma's URLs it names the server's authority, and not a client
    // certificate.
    cert: findFilePath("sslkey") && findFilePath("sslcert"),
    crl: findFilePath("sslcrl"),
    key: findFilePath("sslkey")
  }
  const keepsSystemRoots = sslmode !== undefined && query["sslrootcert"] === undefined && uselibpqcompat !== "true"
  const succeedWithCheck = (check: CertificateCheck) =>
    Result.succeed({
      isOptional: optionalModes.includes(mode) && !sslRequiresTls && !impliesTls(query),
      keepsSystemRoots,
      check,
      files,
      passphrase
    })
  if (mode === "no-verify") return succeedWithCheck("none")
  if (rootCert === "system") return succeedWithCheck("full")
  const psqlCheck = checkUsedByPsql(mode, rootCert !== undefined)
  if (uselibpqcompat === "true") return succeedWithCheck(psqlCheck)
  // `ssl=true` only turns TLS on, and must not weaken the check that the environment asks for
  const isStrict =
    sslmode !== undefined || (modeFromSsl !== undefined && env["PGSSLMODE"]?.startsWith("verify-") === true)
  return succeedWithCheck(isStrict || psqlCheck === "none" ? "full" : psqlCheck)
}
