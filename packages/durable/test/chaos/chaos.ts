/**
 * Kills processes that run random sessions, restarts their database and fills their disk, and lets other processes continue. In the end, every session
 * must have ended, and its reports must agree with what the outside world has seen.
 */
import { Session } from "@toolscope/core"
import { PostgresLog, SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import { spawn } from "node:child_process"
import { existsSync, mkdtempSync, rmSync, statSync } from "node:fs"
import { tmpdir } from "node:os"
import { setTimeout } from "node:timers/promises"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { startPostgres } from "../postgres.ts"
import { keepIfFailed } from "./evidence.ts"
import { judge } from "./judge.ts"
import { startVendor, type Vendor } from "./vendor.ts"

export interface Options {
  readonly database: "sqlite" | "postgres"
  /** How many processes to kill. */
  readonly kills: number
  /** The number of the first session. Each session is made from its number. */
  readonly seed: number
}

export interface Result {
  readonly kills: number
  readonly sessions: number
  /** How often a database restarted, or a disk was full. */
  readonly failures: number
  readonly effects: number
  /** Effects of which nobody knows whether they happened. */
  readonly unknown: number
  readonly problems: ReadonlyArray<string>
}

const program = fileURLToPath(new URL("program.ts", import.meta.url))
const below = (n: number): number => Math.floor(Math.random() * n)

interface End {
  readonly isDone: boolean
  readonly wasKilled: boolean
  readonly errors: string
}

/** Runs one process. Kills it `after` so many milliseconds of work. */
const live = (
  vendor: Vendor,
  args: readonly [database: string, session: string],
  after: number | undefined,
  env: Readonly<Record<string, string>>
): Promise<End> =>
  new Promise((resolve) => {
    const [database, session] = args
    const child = spawn(
      process.execPath,
      ["--conditions=@toolscope/source", program, database, vendor.url, session, session],
      { env: { ...process.env, ...env }, stdio: ["ignore", "ignore", "pipe"] }
    )
    let errors = ""
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      errors += text
    })
    vendor.onUp.set(session, () => {
      if (after !== undefined) void setTimeout(after).then(() => child.kill("SIGKILL"))
    })
    child.on("close", (code, signal) => {
      resolve({ isDone: code === 0, wasKilled: signal === "SIGKILL", errors })
    })
  })

const play = async ({ database, kills, seed }: Options, vendor: Vendor): Promise<Result> => {
  await using server = database === "postgres" ? await startPostgres() : undefined
  const folder = mkdtempSync(join(tmpdir(), "toolscope-chaos-"))
  const total = { kills: 0, sessions: 0, failures: 0, effects: 0, unknown: 0 }
  const problems: Array<string> = []

  let restarting: Promise<unknown> = Promise.resolve()
  /** Does something while the server is up. */
  const calm = <A>(work: () => A): Promise<A> => {
    const done = restarting.then(work)
    restarting = done.catch(() => {})
    return done
  }
  /** The database crashes while a process starts or works, and comes back. */
  const restart = async () => {
    if (server === undefined) return
    await setTimeout(200 + below(500))
    await calm(async () => {
      await server.kill()
      await server.start()
    })
  }

  const session = async (id: string): Promise<void> => {
    const target = server === undefined ? join(folder, `${id}.db`) : await calm(() => server.newDatabase())
    for (let lives = 2 + below(6); ; lives--) {
      const isLast = lives <= 0
      const hasTrouble = !isLast && below(6) === 0
      const atBoundary = isLast || below(3) > 0 ? {} : { KILL: `${1 + below(12)}${below(2) === 0 ? "-" : "+"}` }
      const after = isLast || "KILL" in atBoundary ? undefined : below(150)
      const env = { ...(hasTrouble && server === undefined ? smallDisk(target) : {}), ...atBoundary }
      const [end] = await Promise.all([live(vendor, [target, id], after, env), hasTrouble ? restart() : undefined])
      if (end.wasKilled) total.kills++
      if (hasTrouble) total.failures++
      if (end.isDone) break
      // a full disk, or a database that is away for long, ends the process in order
      if (end.wasKilled || end.errors.includes("LogError")) continue
      problems.push(`session ${id} ended with ${end.errors}`)
      return
    }
    const open = server === undefined ? SqliteLog.make(target) : PostgresLog.make(target)
    const runs = await calm(() =>
      Effect.runPromise(Effect.scoped(Effect.flatMap(open, (log) => Session.runs(log, id))))
    )
    problems.push(...judge(runs, vendor.ledger.get(id) ?? []).map((what) => `session ${id}: ${what}`))
    const effects = runs.flatMap(({ report }) => report.calls.flatMap((call) => call.effects))
    total.effects += effects.length
    total.unknown += effects.filter(({ state }) => state === "unknown").length
    total.sessions++
  }

  let next = seed
  const worker = async () => {
    while (total.kills < kills && problems.length === 0) await session(String(next++))
  }
  await Promise.all([worker(), worker()])
  if (problems.length > 0 && server === undefined) console.error(`the SQLite logs are in ${folder}`)
  else rmSync(folder, { recursive: true, force: true })
  return { ...total, problems }
}

/** The disk of the next process is almost full. */
const smallDisk = (file: string) => ({
  MAX_BYTES: String((existsSync(file) ? statSync(file).size : 40_000) + below(20_000))
})

export const chaos = async (options: Options): Promise<Result> => {
  await using vendor = await startVendor()
  const run = { name: options.database, options, ledger: vendor.ledger }
  return await keepIfFailed(
    run,
    () => play(options, vendor),
    ({ problems }) => problems
  )
}
