/** The judge of the tests of `Shell`. It reads `/proc` itself, and shares no code with the product. */
import { randomInt } from "node:crypto"
import { readdirSync, readFileSync } from "node:fs"
import { setTimeout as pause } from "node:timers/promises"

export const until = async (holds: () => boolean | Promise<boolean>): Promise<void> => {
  const deadline = Date.now() + 30_000
  for (; !(await holds()); await pause(20)) if (Date.now() > deadline) throw new Error(`never held: ${String(holds)}`)
}

const commandOf = (pid: string): string => {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, "utf8").replaceAll("\0", " ").trim()
  } catch {
    return ""
  }
}

export class Table {
  private readonly names = new Map<string, string>()

  /** A command that no other process has, and that ends by itself. */
  sleep(name: string): string {
    const command = `sleep 90.${randomInt(1e9)}`
    this.names.set(command, name)
    return command
  }

  private find(): ReadonlyArray<readonly [number, string]> {
    return readdirSync("/proc").flatMap((pid) => {
      const name = this.names.get(commandOf(pid))
      return name === undefined ? [] : [[Number(pid), name] as const]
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
