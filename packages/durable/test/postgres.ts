/**
 * A real PostgreSQL server for one test file: in a temporary folder, on a Unix socket, without access from outside. Where the machine has no
 * PostgreSQL, root installs Debian's package.
 */
import { execFileSync, spawn } from "node:child_process"
import { once } from "node:events"
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs"
import { setTimeout } from "node:timers/promises"

export interface Postgres {
  /** Creates an empty database with these default settings. Returns its URL, for `PostgresLog.make` and any other client. */
  readonly newDatabase: (settings?: Readonly<Record<string, string>>) => string
  /** Ends the server at once, as a crash of its machine would. */
  readonly kill: () => Promise<void>
  readonly start: () => Promise<void>
  /** Ends the server and removes its folder. */
  readonly [Symbol.asyncDispose]: () => Promise<void>
}

const oldest = 15
const packages = "/usr/lib/postgresql"

/** The folder with `initdb` and `postgres`. */
const binaries = (): string | undefined => {
  const versions = existsSync(packages) ? readdirSync(packages).map(Number) : []
  const folders = versions.sort((a, b) => b - a).map((version) => ({ version, bin: `${packages}/${version}/bin` }))
  // a package that was removed leaves its folder behind
  return folders.find(({ bin, version }) => version >= oldest && existsSync(`${bin}/initdb`))?.bin
}

const install = (): string => {
  const apt = (...args: ReadonlyArray<string>) =>
    execFileSync("apt-get", ["-q", "-o", "DPkg::Lock::Timeout=300", ...args], {
      // the package would start a server of its own
      env: { ...process.env, DEBIAN_FRONTEND: "noninteractive", RUNLEVEL: "1" },
      stdio: ["ignore", "ignore", "inherit"]
    })
  if (process.getuid?.() === 0) {
    apt("update")
    apt("install", "-y", "--no-install-recommends", "postgresql")
  }
  const found = binaries()
  if (found === undefined) throw new Error(`install PostgreSQL ${oldest} or later: apt-get install postgresql`)
  return found
}

/** PostgreSQL refuses to run as root. */
const user = (): { readonly uid?: number; readonly gid?: number } => {
  if (process.getuid?.() !== 0) return {}
  const id = (flag: string) => Number(execFileSync("id", [flag, "postgres"], { encoding: "utf8" }))
  return { uid: id("-u"), gid: id("-g") }
}

export const startPostgres = (): Promise<Postgres> => startPostgresWith([])

/** `more` holds further settings of the server, each as `name=value`. */
export const startPostgresWith = async (more: ReadonlyArray<string>): Promise<Postgres> => {
  const bin = binaries() ?? install()
  const as = user()
  // not in the temporary folder of the tests: the path of a socket has at most 107 characters, and the user of the server must reach it
  const folder = mkdtempSync("/tmp/toolscope-pg-")
  if (as.uid !== undefined) chownSync(folder, as.uid, as.gid!)
  const data = `${folder}/data`
  const options = { ...as, cwd: folder, env: { PATH: process.env.PATH, LC_ALL: "C" } }
  const init = ["-D", data, "-U", "toolscope", "-A", "trust", "-E", "UTF8", "--no-sync"]
  execFileSync(`${bin}/initdb`, init, { ...options, stdio: "ignore" })

  let server: ReturnType<typeof spawn> | undefined
  const isReady = (): boolean => {
    try {
      execFileSync(`${bin}/pg_isready`, ["-q", "-h", folder], { ...options, stdio: "ignore" })
      return true
    } catch {
      return false
    }
  }
  const start = async () => {
    const settings = [
      "listen_addresses=",
      `unix_socket_directories=${folder}`,
      "fsync=off",
      "max_connections=100",
      ...more
    ]
    const args = ["-D", data, ...settings.flatMap((setting) => ["-c", setting])]
    server = spawn(`${bin}/postgres`, args, { ...options, stdio: "ignore" })
    while (!isReady()) {
      if (server.exitCode !== null) throw new Error(`PostgreSQL ended with ${server.exitCode}`)
      await setTimeout(20)
    }
  }
  /** SIGQUIT ends all processes of the server without a checkpoint: the next start recovers. */
  const kill = async () => {
    if (server === undefined || server.exitCode !== null || server.signalCode !== null) return
    const ended = once(server, "exit")
    server.kill("SIGQUIT")
    await ended
  }
  await start()
  let databases = 0
  return {
    newDatabase: (settings = {}) => {
      const name = `log_${++databases}`
      execFileSync(`${bin}/createdb`, ["-h", folder, "-U", "toolscope", name], options)
      for (const [key, value] of Object.entries(settings)) {
        const alter = `ALTER DATABASE ${name} SET ${key} = '${value}'`
        execFileSync(`${bin}/psql`, ["-q", "-h", folder, "-U", "toolscope", "-c", alter, name], options)
      }
      return `postgres://toolscope@localhost/${name}?host=${encodeURIComponent(folder)}`
    },
    kill,
    start,
    [Symbol.asyncDispose]: async () => {
      await kill()
      rmSync(folder, { recursive: true, force: true })
    }
  }
}
