/** The judge of the tests of `Shell`. It reads `/proc` or `ps` itself, and shares no code with the product. */
import { execFileSync } from "node:child_process"
import { randomInt } from "node:crypto"
import { existsSync, readdirSync, readFileSync } from "node:fs"
import { setTimeout as pause } from "node:timers/promises"

/** False on macOS, and under `scripts/withoutProc/run`. */
export const hasProc: boolean = existsSync("/proc/self/stat")

/** Linux opens `/dev/stderr` only for a real pipe, which `Shell` reaches through `/proc`. macOS also opens a socket. */
export const stderrFile: string = hasProc || process.platform !== "linux" ? "/dev/stderr" : "&2"

/** Each look with `ps` starts a process. */
const pollMillis = hasProc ? 20 : 200

export const until = async (holds: () => boolean | Promise<boolean>): Promise<void> => {
  const deadline = Date.now() + 30_000
  for (; !(await holds()); await pause(pollMillis))
    if (Date.now() > deadline) throw new Error(`never held: ${String(holds)}`)
}

interface Row {
  readonly pid: number
  readonly parent: number
  readonly command: string
}

const readFromProc = (pid: string, file: string): string => {
  try {
    return readFileSync(`/proc/${pid}/${file}`, "utf8")
  } catch {
    return ""
  }
}

const rowFromProc = (pid: string): Row => ({
  pid: Number(pid),
  parent: Number(/^PPid:\s+(\d+)/m.exec(readFromProc(pid, "status"))?.[1]),
  command: readFromProc(pid, "cmdline").replaceAll("\0", " ").trim()
})

const listRows = (): ReadonlyArray<Row> => {
  if (hasProc) return readdirSync("/proc").filter(Number).map(rowFromProc)
  const words = ["-A", "-ww", "-o", "pid=", "-o", "ppid=", "-o", "command="]
  const text = execFileSync("ps", words, { encoding: "utf8", maxBuffer: Infinity })
  return Array.from(text.matchAll(/^ *(\d+) +(\d+) +(.*)$/gm), ([, pid, parent, command]) => ({
    pid: Number(pid),
    parent: Number(parent),
    command: command!.trim()
  }))
}

export const listChildren = (pid: number): ReadonlyArray<number> =>
  listRows().flatMap((row) => (row.parent === pid ? row.pid : []))

const node = `'${process.execPath}'`

const spawnDetached = `child_process.spawn(process.argv[1], process.argv.slice(2), { detached: true, stdio: "ignore" })`

/** Runs a command in a session of its own, as a child that is awaited. macOS has no `setsid`. */
export const detached = (command: string): string => `${node} -e '${spawnDetached}' ${command}`

/** Leaves a command behind as an orphan, in a session of its own. */
export const daemonized = (command: string): string => `${node} -e '${spawnDetached}.unref()' ${command}`

export class Table {
  private readonly names = new Map<string, string>()

  /** A command that no other process has, and that ends by itself. */
  sleep(name: string): string {
    const command = `sleep 90.${randomInt(1e9)}`
    this.names.set(command, name)
    return command
  }

  /** As `sleep`, for a process whose variables must show. macOS hides those of its own programs. */
  idleNode(name: string): string {
    const code = `setTimeout(Object,90000.${randomInt(1e9)})`
    this.names.set(`${process.execPath} -e ${code}`, name)
    return `${node} -e '${code}'`
  }

  private find(): ReadonlyArray<readonly [number, string]> {
    return listRows().flatMap(({ command, pid }) => {
      const name = this.names.get(command)
      return name === undefined ? [] : [[pid, name] as const]
    })
  }

  list(): ReadonlyArray<string> {
    return this.find()
      .map(([, name]) => name)
      .sort()
  }

  endAll(): void {
    for (const [pid] of this.find()) process.kill(pid, "SIGKILL")
  }
}
