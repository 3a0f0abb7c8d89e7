/**
 * The file of one login, which only its user can read. Each window of a host has its own gateway, and all share this file.
 *
 * - **A reader sees a whole file**, because a write replaces it.
 * - **A writer holds the lock**, and keeps touching it. The lock of a killed process goes stale, and the next one is numbered after
 *   it, so that only one of the waiting processes takes over.
 */
import type { StoredOAuthClientInformation, StoredOAuthTokens } from "@modelcontextprotocol/client"
import { createHash, randomUUID } from "node:crypto"
import { mkdirSync, readFileSync, renameSync, rmSync, statSync, utimes, writeFileSync } from "node:fs"
import { homedir } from "node:os"
import { dirname, isAbsolute, join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"

export interface Stored {
  /** Absent if the entry names its client. */
  readonly client?: StoredOAuthClientInformation
  readonly tokens?: StoredOAuthTokens
}

const touchEveryMillis = 1_000
const staleAfterMillis = 10_000
const lookEveryMillis = 50

export class LoginFile {
  readonly path: string

  /** A token belongs to its client, so a registered client has a file of its own. */
  constructor(url: string, clientId: string | undefined) {
    const { XDG_CONFIG_HOME = "" } = process.env
    const folder = isAbsolute(XDG_CONFIG_HOME) ? XDG_CONFIG_HOME : join(homedir(), ".config")
    const name = clientId === undefined ? url : JSON.stringify([url, clientId])
    const digest = createHash("sha256").update(name).digest("hex").slice(0, 32)
    this.path = join(folder, "toolscope", "mcp-login", `${digest}.json`)
  }

  /** A file that is missing or damaged means that nobody has logged in. */
  read(): Stored {
    try {
      return { ...(JSON.parse(readFileSync(this.path, "utf8")) as Stored) }
    } catch {
      return {}
    }
  }

  /** Call this inside {@link withLock}. */
  write(stored: Stored): void {
    const draft = `${this.path}.${randomUUID()}`
    try {
      writeFileSync(draft, JSON.stringify(stored), { mode: 0o600 })
      renameSync(draft, this.path)
    } finally {
      rmSync(draft, { force: true })
    }
  }

  async withLock<A>(work: () => A | Promise<A>): Promise<A> {
    const held = await this.lock()
    const touch = () => {
      utimes(this.lockPath(held), new Date(), new Date(), () => {})
    }
    const timer = setInterval(touch, touchEveryMillis).unref()
    try {
      return await work()
    } finally {
      clearInterval(timer)
      for (let number = 0; number <= held; number++) rmSync(this.lockPath(number), { force: true })
    }
  }

  /** Returns the number of our lock. */
  private async lock(): Promise<number> {
    mkdirSync(dirname(this.path), { recursive: true, mode: 0o700 })
    for (;;) {
      let number = 0
      while (isStale(this.lockPath(number))) number++
      if (create(this.lockPath(number))) return number
      await sleep(lookEveryMillis)
    }
  }

  private lockPath(number: number): string {
    return `${this.path}.lock${number}`
  }
}

/** The clock may also have been set back. */
const isStale = (lock: string): boolean => {
  const touched = statSync(lock, { throwIfNoEntry: false })?.mtimeMs
  return touched !== undefined && Math.abs(Date.now() - touched) > staleAfterMillis
}

/** Returns `false` if the file exists. */
const create = (path: string): boolean => {
  try {
    writeFileSync(path, "", { flag: "wx", mode: 0o600 })
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EEXIST") return false
    throw error
  }
}
