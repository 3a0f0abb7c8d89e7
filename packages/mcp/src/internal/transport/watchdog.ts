/**
 * Keeps a small process beside us for as long as servers run. It ends them if we are killed (`watchdogMain.ts`).
 */
import { type ChildProcess, spawn } from "node:child_process"
import { randomUUID } from "node:crypto"
import { extname } from "node:path"
import { fileURLToPath } from "node:url"

/** The environment variable that marks a server and everything that it starts, with `OWNER/SERVER`. */
export const markName = "TOOLSCOPE_MCP_SERVER"

/** Begins the mark of all servers of this process. */
export const owner = randomUUID()

let guard: ChildProcess | undefined

/** Call this before a server starts. */
export const keepGuard = (): void => {
  if (guard !== undefined) return
  const path = fileURLToPath(new URL(`watchdogMain${extname(import.meta.url)}`, import.meta.url))
  const { PATH = "", SystemRoot = "" } = process.env
  // run from its sources, the watchdog imports the sources of its dependency too
  const conditions = path.endsWith(".ts") ? ["--conditions=@toolscope/source"] : []
  const started = spawn(process.execPath, [...conditions, path, `${markName}=${owner}`], {
    detached: true,
    env: { PATH, SystemRoot, ELECTRON_RUN_AS_NODE: "1" },
    stdio: ["pipe", "ignore", "ignore"],
    windowsHide: true
  })
  const forget = () => {
    if (guard === started) guard = undefined
  }
  started.on("error", forget).on("exit", forget).unref()
  started.stdin.on("error", forget)
  // must not keep us alive
  ;(started.stdin as unknown as { readonly unref: () => void }).unref()
  guard = started
}

export const tellGuard = (what: "started" | "ended", pid: number): void => {
  if (what === "started") keepGuard()
  guard?.stdin!.write(`${what} ${pid}\n`)
}

/** Call this when no server runs any more. */
export const dismissGuard = (): void => {
  guard?.stdin!.end("over\n")
  guard = undefined
}
