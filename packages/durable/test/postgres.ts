/**
 * A real PostgreSQL server for one test file: in a temporary folder, on a Unix socket, without access from outside.
 */
import { execFileSync, spawn } from "node:child_process"
import { once } from "node:events"
import { chownSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { setTimeout } from "node:timers/promises"
import { pgBouncer, postgresFolder } from "./install.ts"

export interface Postgres {
  /** Creates an empty database with these default settings. Returns its URL, for `PostgresLog.make` and any other client. */
  readonly newDatabase: (settings?: Readonly<Record<string, string>>) => string
  /** The folder of its socket. With `ssl=on`, `data/server.crt` in it is a self-signed certificate for `localhost`. */
  readonly folder: string
  /** Starts PgBouncer in transaction mode, with further settings. Returns a function that leads the URL of a database through it. */
  readonly startPooler: (...settings: ReadonlyArray<string>) => Promise<(url: string) => string>
  /** Runs SQL with `psql`, and returns its rows as lines. */
  readonly query: (url: string, sql: string) => string
  /** Starts a `pg_dump` that has its locks, and lasts until it is disposed of, because nobody reads its output. */
  readonly startBackup: (url: string) => Promise<Disposable>
  /** Starts a standby that follows this server. `SELECT pg_promote()` makes it a primary. */
  readonly startStandby: () => Promise<Postgres>
  /** Ends the server at once, as a crash of its machine would. */
  readonly kill: () => Promise<void>
  readonly start: () => Promise<void>
  /** Ends the server and removes its folder. */
  readonly [Symbol.asyncDispose]: () => Promise<void>
}

/** PostgreSQL refuses to run as root, and only a system's package adds a user for it. */
const user = (): { readonly uid?: number; readonly gid?: number } => {
  if (process.getuid?.() !== 0) return {}
  const id = (flag: string) => Number(execFileSync("id", [flag, "nobody"], { encoding: "utf8" }))
  return { uid: id("-u"), gid: id("-g") }
}

export const startPostgres = (): Promise<Postgres> => startPostgresWith([])

/** `more` holds further settings of the server, each as `name=value`. A standby gets the folder of its `primary`. */
export const startPostgresWith = async (more: ReadonlyArray<string>, primary?: string): Promise<Postgres> => {
  const bin = postgresFolder()
  const as = user()
  // not in the temporary folder of the tests: the path of a socket has at most 107 characters, and the user of the server must reach it
  const folder = mkdtempSync("/tmp/toolscope-pg-")
  if (as.uid !== undefined) chownSync(folder, as.uid, as.gid!)
  const data = `${folder}/data`
  const ownPort = Number(more.find((setting) => setting.startsWith("port="))?.slice(5) ?? 5432)
  const options = { ...as, cwd: folder, env: { PATH: process.env.PATH, LC_ALL: "C" } }
  const init = ["-D", data, "-U", "toolscope", "-A", "trust", "-E", "UTF8", "--no-sync"]
  const copy = ["-D", data, "-U", "toolscope", "-h", `${primary}`, "-R", "--checkpoint=fast", "--no-sync"]
  if (primary === undefined) execFileSync(`${bin}/initdb`, init, { ...options, stdio: "ignore" })
  else execFileSync(`${bin}/pg_basebackup`, copy, { ...options, stdio: "ignore" })
  if (more.includes("ssl=on")) {
    const request = "req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -keyout data/server.key -out data/server.crt"
    execFileSync("openssl", request.split(" "), { ...options, stdio: "ignore" })
  }

  let server: ReturnType<typeof spawn> | undefined
  const isReady = (port = ownPort): boolean => {
    try {
      execFileSync(`${bin}/pg_isready`, ["-q", "-h", folder, "-p", String(port), "-d", "postgres"], {
        ...options,
        stdio: "ignore"
      })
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
  const poolers: Array<ReturnType<typeof spawn>> = []
  const query = (url: string, sql: string): string =>
    execFileSync(`${bin}/psql`, ["-qAt", "-c", sql, url], { ...options, encoding: "utf8" }).trim()
  return {
    folder,
    query,
    startPooler: async (...settings) => {
      // the number only names a socket in our folder
      const port = 6432 + poolers.length
      const lines = [
        ...["[databases]", `* = host=${folder} user=toolscope`, "[pgbouncer]", "auth_type = any"],
        ...[
          `unix_socket_dir = ${folder}`,
          `listen_port = ${port}`,
          "pool_mode = transaction",
          "server_login_retry = 1"
        ],
        // each statement meets another connection
        ...["default_pool_size = 4", "server_round_robin = 1", "server_idle_timeout = 2", ...settings]
      ]
      writeFileSync(`${folder}/${port}.ini`, `${lines.join("\n")}\n`)
      const pooler = spawn(pgBouncer(), [`${port}.ini`], { ...options, stdio: "ignore" })
      poolers.push(pooler)
      while (!isReady(port)) {
        if (pooler.exitCode !== null) throw new Error(`PgBouncer ended with ${pooler.exitCode}`)
        await setTimeout(20)
      }
      return (url) => `${url}&port=${port}`
    },
    startBackup: async (url) => {
      query(url, "CREATE TABLE ballast AS SELECT repeat('x', 1000) FROM generate_series(1, 5000)")
      const dump = spawn(`${bin}/pg_dump`, [url], { ...options, stdio: ["ignore", "pipe", "ignore"] })
      const copying =
        "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND query LIKE 'COPY %ballast%'"
      while (query(url, copying) === "") await setTimeout(20)
      return { [Symbol.dispose]: () => void dump.kill("SIGKILL") }
    },
    newDatabase: (settings = {}) => {
      const name = `log_${++databases}`
      execFileSync(`${bin}/createdb`, ["-h", folder, "-U", "toolscope", name], options)
      for (const [key, value] of Object.entries(settings)) {
        const alter = `ALTER DATABASE ${name} SET ${key} = '${value}'`
        execFileSync(`${bin}/psql`, ["-q", "-h", folder, "-U", "toolscope", "-c", alter, name], options)
      }
      return `postgres://toolscope@localhost/${name}?host=${encodeURIComponent(folder)}`
    },
    startStandby: () => startPostgresWith(more, folder),
    kill,
    start,
    [Symbol.asyncDispose]: async () => {
      for (const pooler of poolers) pooler.kill("SIGKILL")
      await kill()
      rmSync(folder, { recursive: true, force: true })
    }
  }
}
