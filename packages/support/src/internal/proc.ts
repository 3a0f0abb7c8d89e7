/**
 * Reads processes from `/proc`. Nothing here throws: a process may end at any moment, and other systems have no `/proc`.
 */
import { readdirSync, readFileSync } from "node:fs"

export interface Stat {
  readonly pid: number
  readonly parent: number
  readonly group: number
  readonly session: number
  readonly started: number
}

/** Returns `undefined` if the process has ended, even if it is still a zombie. */
export const read = (pid: number): Stat | undefined => {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8")
    // skip the name, which may contain spaces and parentheses
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ")
    const [state, parent, group, session] = fields
    if (state === "Z" || state === "X") return undefined
    return { pid, parent: Number(parent), group: Number(group), session: Number(session), started: Number(fields[19]) }
  } catch {
    return undefined
  }
}

export const all = (): Array<Stat> => {
  try {
    return readdirSync("/proc").flatMap((name) => (/^\d+$/.test(name) ? (read(Number(name)) ?? []) : []))
  } catch {
    return []
  }
}

/** The entries, as `NAME=value`. Empty if we may not look. */
export const environmentOf = (pid: number): ReadonlyArray<string> => {
  try {
    return readFileSync(`/proc/${pid}/environ`, "latin1").split("\0")
  } catch {
    return []
  }
}
