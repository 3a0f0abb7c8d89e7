/**
 * Finds PostgreSQL and PgBouncer: on the `PATH`, or else in Debian's folders. Where the machine lacks one, root installs Debian's packages.
 * As a program, this file does only that.
 */
import { execFileSync, spawnSync } from "node:child_process"
import { existsSync, globSync, realpathSync } from "node:fs"
import { delimiter, dirname, join } from "node:path"

const oldest = 15

const findAll = (program: string, ...otherFolders: ReadonlyArray<string>): ReadonlyArray<string> =>
  [...(process.env.PATH ?? "").split(delimiter), ...otherFolders]
    .map((folder) => join(folder, program))
    .filter(existsSync)

const versionOf = (server: string): number =>
  Number(/\d+/.exec(spawnSync(server, ["--version"], { encoding: "utf8" }).stdout)?.[0])

/** The folder with `initdb` and `postgres`. The `PATH` may have only a link to the server. */
const binaries = (): string | undefined => {
  const ofDebian = globSync("/usr/lib/postgresql/*/bin").sort().reverse()
  const server = findAll("postgres", ...ofDebian).find((one) => versionOf(one) >= oldest)
  return server && dirname(realpathSync(server))
}

const installed = (name: string, find: () => string | undefined): string => {
  const apt = (...args: ReadonlyArray<string>) =>
    execFileSync("apt-get", ["-q", "-o", "DPkg::Lock::Timeout=300", ...args], {
      // the package would start a server of its own
      env: { ...process.env, DEBIAN_FRONTEND: "noninteractive", RUNLEVEL: "1" },
      stdio: ["ignore", "ignore", "inherit"]
    })
  const canInstall = process.getuid?.() === 0 && findAll("apt-get").length > 0
  if (canInstall && find() === undefined) {
    apt("update")
    apt("install", "-y", "--no-install-recommends", "postgresql", "pgbouncer", "openssl")
  }
  const found = find()
  if (found !== undefined) return found
  throw new Error(
    `the tests need ${name}: install your system's packages postgresql and pgbouncer, and put the programs postgres and pgbouncer on the PATH`
  )
}

export const postgresFolder = (): string => installed(`PostgreSQL ${oldest} or later`, binaries)

export const pgBouncer = (): string => installed("PgBouncer", () => findAll("pgbouncer", "/usr/sbin")[0])

if (process.argv[1] === import.meta.filename) console.log(postgresFolder(), pgBouncer())
