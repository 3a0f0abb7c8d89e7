/**
 * Finds PostgreSQL and PgBouncer. Where the machine lacks one, root installs Debian's packages. As a program, this file does only that.
 */
import { execFileSync } from "node:child_process"
import { existsSync, readdirSync } from "node:fs"

const oldest = 15
const packages = "/usr/lib/postgresql"

/** The folder with `initdb` and `postgres`. */
const binaries = (): string | undefined => {
  const versions = existsSync(packages) ? readdirSync(packages).map(Number) : []
  const folders = versions.sort((a, b) => b - a).map((version) => ({ version, bin: `${packages}/${version}/bin` }))
  // a package that was removed leaves its folder behind
  return folders.find(({ bin, version }) => version >= oldest && existsSync(`${bin}/initdb`))?.bin
}

const installed = (name: string, find: () => string | undefined): string => {
  const apt = (...args: ReadonlyArray<string>) =>
    execFileSync("apt-get", ["-q", "-o", "DPkg::Lock::Timeout=300", ...args], {
      // the package would start a server of its own
      env: { ...process.env, DEBIAN_FRONTEND: "noninteractive", RUNLEVEL: "1" },
      stdio: ["ignore", "ignore", "inherit"]
    })
  if (find() === undefined && process.getuid?.() === 0) {
    apt("update")
    apt("install", "-y", "--no-install-recommends", "postgresql", "pgbouncer", "openssl")
  }
  const found = find()
  if (found === undefined) throw new Error(`install ${name}: apt-get install postgresql pgbouncer`)
  return found
}

export const postgresFolder = (): string => installed(`PostgreSQL ${oldest} or later`, binaries)

export const pgBouncer = (): string =>
  installed("PgBouncer", () => ["/usr/sbin/pgbouncer", "/usr/bin/pgbouncer"].find(existsSync))

if (process.argv[1] === import.meta.filename) console.log(postgresFolder(), pgBouncer())
