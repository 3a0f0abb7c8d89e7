/**
 * TLS against a real server, which says itself whether a connection is encrypted.
 */
import { afterAll, afterEach, assert, it, vi } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import { getCACertificates, rootCertificates, setDefaultCACertificates } from "node:tls"
import { readFileSync, writeFileSync } from "node:fs"
import { freePort } from "../../../cluster/test/chaos/proxy.ts"
import { PostgresLog } from "../../src/index.ts"
import { startPostgresWith } from "../postgres.ts"

const start = async (ssl: string) => {
  const port = await freePort()
  const server = await startPostgresWith([`ssl=${ssl}`, "listen_addresses=127.0.0.1", `port=${port}`])
  afterAll(() => server[Symbol.asyncDispose]())
  return { ...server, port }
}
const [withTls, withoutTls] = [await start("on"), await start("off")]
const files: Record<string, string> = { OWN: `${withTls.folder}/data/server.crt`, OTHER: `${withTls.folder}/other.crt` }
writeFileSync(files["OTHER"]!, rootCertificates[0]!)
afterEach(() => void vi.unstubAllEnvs())

let connections = 0

/** Settings that begin with `PG` go into the environment. */
const connect = (server: typeof withTls, settings: string) => {
  const url = new URL(`postgres://toolscope@localhost:${server.port}/postgres?application_name=log${++connections}`)
  for (const [name, value] of new URLSearchParams(settings))
    if (name.startsWith("PG")) vi.stubEnv(name, files[value] ?? value)
    else url.searchParams.set(name, files[value] ?? value)
  const seen = `SELECT DISTINCT CASE WHEN ssl THEN 'TLS' ELSE 'plain' END
    FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE application_name = 'log${connections}'`
  let warning = ""
  return Effect.match(PostgresLog.make(url.href), {
    onFailure: ({ message }) => message,
    onSuccess: () => server.query(url.href.split("?")[0]!, seen) + warning
  }).pipe(Effect.provide(Logger.layer([Logger.make(() => (warning = " with a warning"))])))
}

const [plain, tls, unverified] = [/^plain$/, /^TLS$/, /cannot be verified.*sslrootcert=FILE/]

it.live.each([
  ["", plain],
  ["ssl=false", plain],
  ["PGSSLROOTCERT=OTHER", plain],
  ["sslmode=require&PGSSLROOTCERT=OWN&sslcert=missing.pem", tls],
  ["sslmode=disable&PGSSLMODE=require", plain],
  ["ssl=true", unverified],
  ["ssl=1&PGSSLMODE=disable", unverified],
  ["PGSSLMODE=require", unverified],
  ["PGSSLMODE=prefer", unverified],
  ["sslmode=no-verify", tls],
  ["ssl=no-verify", tls],
  ["PGSSLMODE=no-verify", tls],
  ["ssl=true&sslrootcert=OWN&host=127.0.0.1", tls],
  ["sslmode=require&uselibpqcompat=true", tls],
  ["sslrootcert=OWN", tls],
  ["sslmode=verify-full&sslrootcert=OWN", tls],
  ["PGSSLMODE=verify-full&PGSSLROOTCERT=OWN", tls],
  ["PGSSLMODE=verify-ca&PGSSLROOTCERT=OWN&host=127.0.0.1", tls],
  ["sslmode=verify-full&sslrootcert=OWN&host=127.0.0.1", /uselibpqcompat=true/],
  ["sslmode=require", unverified],
  ["sslmode=prefer", unverified],
  ["sslrootcert=system", unverified],
  ["ssl=true&sslrootcert=OTHER", unverified],
  ["ssl=true&PGSSLMODE=verify-full", unverified],
  ["PGSSLMODE=verify-ca", unverified],
  ["sslrootcert=missing.crt", /TLS file cannot be used.*missing.crt/],
  ["sslcert=OWN&sslkey=OWN", /TLS file cannot be used/],
  ["ssl=true&sslmode=disable", /remove one/],
  ["ssl=yes", /ssl in the URL must be/],
  ["PGSSLMODE=requir", /PGSSLMODE must be one of/]
] as const)("a server with a self-signed certificate: %s", ([settings, expected]) =>
  Effect.map(connect(withTls, settings), (got) => assert.match(got, expected))
)

it.live.each([
  "ssl=true",
  "ssl=true&sslmode=prefer",
  "sslmode=no-verify",
  "PGSSLMODE=require",
  "sslrootcert=OWN",
  "sslmode=prefer&sslrootcert=OWN"
])("a server without TLS is refused: %s", (settings) =>
  Effect.map(connect(withoutTls, settings), (got) => assert.include(got, "does not support TLS"))
)

it.live.each(["sslmode=prefer", "PGSSLMODE=allow"])("a server without TLS is accepted: %s", (settings) =>
  Effect.map(connect(withoutTls, settings), (got) => assert.match(got, plain))
)

it.live("a root in the environment does not lock out a URL whose server the system trusts", () =>
  Effect.gen(function* () {
    const before = getCACertificates()
    yield* Effect.addFinalizer(() => Effect.sync(() => setDefaultCACertificates(before)))
    setDefaultCACertificates([readFileSync(files["OWN"]!, "utf8")])
    assert.match(yield* connect(withTls, "sslmode=require&PGSSLROOTCERT=OTHER"), tls)
    assert.match(yield* connect(withTls, "sslmode=require&sslrootcert=OTHER"), unverified)
  })
)
