/**
 * The real command in a process of its own, as it is built.
 */
import { spawn, spawnSync } from "node:child_process"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import type { Report } from "@toolscope/core"
import { main, type Options as MainOptions } from "../src/main.ts"

const bin = fileURLToPath(new URL("../dist/bin.js", import.meta.url))
export const fixture = (name: string): string => fileURLToPath(new URL(`fixtures/${name}`, import.meta.url))

export interface Done {
  readonly code: number | null
  readonly signal: string | null
  readonly stdout: string
  readonly stderr: string
}

export interface Options {
  readonly stdin?: string
  readonly env?: Record<string, string>
  readonly cwd?: string
  /** Called with everything on standard error so far. */
  readonly onStderr?: (text: string, kill: (signal: NodeJS.Signals) => void) => void
  /** Standard input stays open: what is said to this is typed. With it standard input and error pass for a terminal. */
  readonly onTerminal?: (text: string, type: (keys: string) => void, kill: (signal: NodeJS.Signals) => void) => void
  /** Closes the reading end of standard output after so many bytes. */
  readonly closeStdoutAfter?: number
}

export const toolscope = (args: ReadonlyArray<string>, options: Options = {}): Promise<Done> =>
  new Promise((resolve) => {
    const terminal = options.onTerminal === undefined ? [] : [`--import=${fixture("terminal.ts")}`]
    const child = spawn(process.execPath, [...terminal, bin, ...args], {
      env: { ...process.env, ...options.env },
      stdio: ["pipe", "pipe", "pipe"],
      cwd: options.cwd,
      detached: true
    })
    let stdout = ""
    let stderr = ""
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      stdout += text
      if (options.closeStdoutAfter !== undefined && stdout.length >= options.closeStdoutAfter) child.stdout.destroy()
    })
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      stderr += text
      // the whole group gets it, as from a terminal
      const kill = (signal: NodeJS.Signals) => process.kill(-child.pid!, signal)
      options.onStderr?.(stderr, kill)
      options.onTerminal?.(stderr, (keys) => child.stdin.write(keys), kill)
    })
    child.stdin.on("error", () => {})
    if (options.onTerminal === undefined) child.stdin.end(options.stdin ?? "")
    child.on("close", (code, signal) => {
      resolve({ code, signal, stdout, stderr })
    })
  })

/** Can `script` provide a real terminal? Only that of util-linux takes these arguments. */
export const hasTerminal = (): boolean => {
  const { error, stdout } = spawnSync("script", ["--version"], { encoding: "utf8" })
  return error === undefined && stdout.includes("util-linux")
}

/** The command on a real terminal. `text`: everything that was written to it. */
export const atTerminal = (
  args: ReadonlyArray<string>,
  onText: (text: string, type: (keys: string) => void) => void,
  size?: { readonly columns: number; readonly rows: number },
  inShell = (line: string) => line
): Promise<{ readonly code: number | null; readonly text: string }> =>
  new Promise((resolve) => {
    const command = [process.execPath, bin, ...args]
    const line = command.map((part) => `'${part}'`).join(" ")
    const first = size === undefined ? "" : `stty cols ${size.columns} rows ${size.rows}; `
    const pty = spawn("script", ["-qefc", `${first}${inShell(line)}`, "/dev/null"], {
      env: { ...process.env, TERM: "xterm" }
    })
    let text = ""
    pty.stdout.setEncoding("utf8").on("data", (chunk: string) => {
      text += chunk
      onText(text, (keys) => pty.stdin.write(keys))
    })
    pty.on("close", (code) => {
      resolve({ code, text })
    })
  })

/** Types each text when its question stands there and waits. */
export const typing = (...steps: ReadonlyArray<readonly [after: string, keys: string]>) => {
  let next = 0
  let from = 0
  return (text: string, type: (keys: string) => void) => {
    const step = steps[next]
    if (step === undefined) return
    const at = text.indexOf(step[0], from)
    if (at === -1 || !/> $/.test(text.slice(at).replaceAll(/\u001b\[\d*[A-Z]/g, ""))) return
    next++
    from = text.length
    type(step[1])
  }
}

/** The command in this process, for what needs none of its own. */
export const inProcess = async (args: ReadonlyArray<string>, options?: MainOptions): Promise<Done> => {
  const streams = [process.stdout, process.stderr] as const
  const texts = ["", ""]
  const own = streams.map((stream): unknown => Reflect.get(stream, "write"))
  streams.forEach((stream, i) => {
    stream.write = (chunk: string | Uint8Array, ...rest: ReadonlyArray<unknown>) => {
      texts[i] += typeof chunk === "string" ? chunk : Buffer.from(chunk).toString()
      rest.forEach((done) => {
        if (typeof done === "function") (done as () => void)()
      })
      return true
    }
  })
  try {
    return { code: await main(args, options), signal: null, stdout: texts[0]!, stderr: texts[1]! }
  } finally {
    streams.forEach((stream, i) => {
      stream.write = own[i] as never
    })
  }
}

export interface Folder {
  readonly path: (name: string) => string
  readonly write: (name: string, content: unknown) => string
  readonly [Symbol.dispose]: () => void
}

/** A folder that goes with its test. */
export const folder = (): Folder => {
  const root = mkdtempSync(join(tmpdir(), "toolscope-"))
  return {
    path: (name) => join(root, name),
    write: (name, content) => {
      const path = join(root, name)
      writeFileSync(path, typeof content === "string" ? content : JSON.stringify(content))
      return path
    },
    [Symbol.dispose]: () => {
      rmSync(root, { recursive: true, force: true })
    }
  }
}

/** Runs a plan, given on standard input, with the tools of the fixtures. */
export const runPlan = (plan: unknown, args: ReadonlyArray<string> = [], options: Options = {}): Promise<Done> =>
  toolscope(["run", "-", "--tools", fixture("tools.ts"), ...args], {
    ...options,
    stdin: JSON.stringify({ toolscope: 1, drain: "200 millis", ...(plan as object) })
  })

/** The report of `--json`: throws unless standard output is one object and nothing else. */
export const reportOf = ({ stderr, stdout }: Done): Report.Json => {
  try {
    return JSON.parse(stdout) as Report.Json
  } catch (error) {
    throw new Error(`not one JSON object: ${String(error)}\n${stdout.slice(0, 500)}\n${stderr}`)
  }
}

export const call = (tool: string, params: object = {}) => ({ call: tool, params })
export const child = (id: string, tool: string, params: object = {}) => ({ id, call: tool, params })
