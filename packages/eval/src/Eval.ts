/**
 * Runs scenarios against runners. Each scenario runs in its own process. A watchdog in this process kills it, together with everything that it
 * started.
 *
 * This process loads no runner. It trusts no statement of a runner, and checks each claim against the ledger.
 *
 * @category Run the eval
 * @since 0.1.0
 */
import { killNow } from "@toolscope/support/processes"
import { spawn } from "node:child_process"
import { randomUUID } from "node:crypto"
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { availableParallelism, tmpdir } from "node:os"
import { join, resolve } from "node:path"
// Not the global one, which a test may have faked.
import { setImmediate } from "node:timers"
import { moduleOf } from "./internal/files.ts"
import { type Ended, judge, missingOf, notApplicable } from "./internal/judge.ts"
import * as Scenario from "./Scenario.ts"
import type { About, Result } from "./internal/result.ts"

export type { About, Result } from "./internal/result.ts"

/**
 * @since 0.1.0
 */
export interface Options {
  /** Paths of modules whose default export is a runner. */
  readonly runners: ReadonlyArray<string>
  /** Default: all scenarios of this package. */
  readonly scenarios?: ReadonlyArray<Scenario.Scenario>
  /** Folder in which to keep each ledger, as `RUNNER.SCENARIO.ndjson`. Default: ledgers are deleted. */
  readonly journal?: string
  /** The most processes that run at the same time. Default: four per processor, because most of them wait. */
  readonly concurrency?: number
  /** The most milliseconds that loading a runner's module may take. Default 60,000. */
  readonly loading?: number
  /** Called with each result as soon as it is known. */
  readonly onResult?: (result: Result) => void
  /** Aborting this signal kills all running scenarios and rejects with its reason. */
  readonly signal?: AbortSignal
}

const isInstalled = (name: string): boolean => {
  try {
    import.meta.resolve(name)
    return true
  } catch {
    return false
  }
}

/**
 * Paths of Toolscope's own runners, one for each way to use it: Effect, promises, the agent loop, a loop on effect/ai, the MCP gateway, code mode and, if `ai` is installed, the
 * bridge for the AI SDK.
 *
 * @category Run the eval
 * @since 0.1.0
 */
export const ours = (): ReadonlyArray<string> =>
  ["library", "promise", "agent", "run-calls", "gateway", "code", ...(isInstalled("ai") ? ["ai-sdk"] : [])].map(
    (name) => moduleOf(`runners/${name}`)
  )

/**
 * Runs every scenario with every runner, in parallel. The results are in the order of the runners, then of the scenarios.
 *
 * Rejects with an `Error` before anything starts if the file of a runner does not exist. All other faults of a runner appear in its results.
 *
 * @category Run the eval
 * @since 0.1.0
 */
export const run = async (options: Options): Promise<ReadonlyArray<Result>> => {
  const { journal, onResult, runners, scenarios = Scenario.all(), signal } = options
  const modules = runners.map((path) => resolve(path))
  const missing = modules.filter((path) => !existsSync(path))
  if (missing.length > 0) throw new Error(`there is no such file: ${missing.join(", ")}`)
  if (journal !== undefined) mkdirSync(journal, { recursive: true })
  const folder = mkdtempSync(join(tmpdir(), "toolscope-eval-"))
  const cells = modules.flatMap((module) => scenarios.map((scenario) => ({ module, scenario })))
  const results: Array<Result> = []
  const known = new Map<string, About>()
  let next = 0
  const work = async () => {
    while (next < cells.length) {
      signal?.throwIfAborted()
      const at = next++
      const { module, scenario } = cells[at]!
      // the runner has already declared what it cannot do, so no process is needed
      const about = known.get(module)
      if (about !== undefined && missingOf(about, scenario).length > 0) {
        results[at] = notApplicable(about, scenario)
        onResult?.(results[at])
        continue
      }
      const path = join(folder, `${at}.ndjson`)
      writeFileSync(path, "")
      const ended = await playIn(module, scenario, path, options)
      const text = readFileSync(path, "utf8")
      const result = judge(module, scenario, text, ended)
      if (journal !== undefined && result.score !== undefined) {
        writeFileSync(join(journal, `${fileName(result.runner.name)}.${fileName(scenario.name)}.ndjson`), text)
      }
      results[at] = result
      if (result.verdict !== "broken") known.set(module, result.runner)
      onResult?.(result)
    }
  }
  try {
    const workers = Math.min(cells.length, options.concurrency ?? 4 * availableParallelism())
    const ends = await Promise.allSettled(Array.from({ length: workers }, work))
    for (const end of ends) if (end.status === "rejected") throw end.reason
    return results
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

const fileName = (name: string): string => name.replace(/[^\w.-]+/g, "-")

const playIn = (module: string, scenario: Scenario.Scenario, path: string, options: Options): Promise<Ended> =>
  new Promise((done, fail) => {
    const mark = randomUUID()
    const child = spawn(process.execPath, [...process.execArgv, moduleOf("internal/child"), module, path], {
      env: { ...process.env, TOOLSCOPE_EVAL_SCENARIO: JSON.stringify(scenario), TOOLSCOPE_EVAL_PROCESS: mark },
      stdio: ["ignore", "pipe", "pipe", "pipe"],
      // its own process group, so that we can kill all of it
      detached: process.platform !== "win32",
      windowsHide: true
    })
    const hasExited = () => (child.exitCode ?? child.signalCode) !== null
    const killTree = () => killNow([{ pid: child.pid, hasExited, mark: `TOOLSCOPE_EVAL_PROCESS=${mark}` }])
    let isReady = false
    let killed = false
    let printed = ""
    const kill = () => {
      killed = true
      killTree()
    }
    let timer = setTimeout(kill, options.loading ?? 60_000)
    // once: a runner that repeats the message must not gain more time
    child.stdio[3]!.once("data", () => {
      isReady = true
      clearTimeout(timer)
      timer = setTimeout(kill, scenario.watchdog)
    })
    for (const stream of [child.stdout, child.stderr]) {
      stream?.setEncoding("utf8").on("data", (text: string) => {
        printed = (printed + text).slice(-2_000)
      })
    }
    const stop = () => {
      killTree()
    }
    options.signal?.addEventListener("abort", stop)
    const over = (end: () => void) => {
      clearTimeout(timer)
      options.signal?.removeEventListener("abort", stop)
      end()
    }
    child.on("error", (error) => {
      over(() => fail(error))
    })
    const closePipesAndSettle = (): void => {
      for (const stream of child.stdio) stream?.destroy()
      over(() => {
        if (options.signal?.aborted === true) fail(options.signal.reason)
        else done({ isReady, killed, printed })
      })
    }
    child.on("exit", () => {
      clearTimeout(timer)
      // also kill what the process left running, because that may hold the pipes open
      killTree()
      // If this process was busy, Node may report the exit before it has read "ready". So let it poll the pipes once more,
      // which it does between two immediates.
      setImmediate(() => setImmediate(closePipesAndSettle))
    })
  })

/**
 * Returns `true` if no scenario failed and every scenario could run.
 *
 * @category Run the eval
 * @since 0.1.0
 */
export const isSound = (results: ReadonlyArray<Result>): boolean =>
  results.every(({ verdict }) => verdict === "passed" || verdict === "n/a")
