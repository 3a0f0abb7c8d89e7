/**
 * The process table: from `/proc`, or else from `ps`. It is empty on Windows, and where neither works. Nothing here throws.
 *
 * Each question to `ps` starts a process and blocks for milliseconds, so ask about many processes at once.
 */
import { spawnSync } from "node:child_process"
import * as Proc from "./proc.ts"
import { hasProc, type Holder, type Stat } from "./proc.ts"
import * as Ps from "./ps.ts"

let isPsUsable: boolean | undefined

export const usesPs = (): boolean =>
  !hasProc() && process.platform !== "win32" && (isPsUsable ??= Ps.showsOurProcesses())

export const hasTable = (): boolean => hasProc() || usesPs()

const readHolders = (pids: ReadonlyArray<number>): ReadonlyArray<Holder> =>
  usesPs() ? Ps.readHolders(pids) : pids.flatMap((pid) => Proc.readHolder(pid) ?? [])

/** Also reads a zombie, which still holds its number. */
export const readHolder = (pid: number): Holder | undefined => readHolders([pid])[0]

/** Returns `undefined` if the process has ended, even if it is still a zombie. */
export const read = (pid: number): Stat | undefined => {
  const holder = readHolder(pid)
  return holder?.hasEnded === false ? holder : undefined
}

/** Drops the processes that have ended, even if a later process has their number. */
export const filterLiving = <A extends Pick<Stat, "pid" | "started">>(processes: ReadonlyArray<A>): Array<A> => {
  const living = readHolders(processes.map(({ pid }) => pid)).filter(({ hasEnded }) => !hasEnded)
  const starts = new Map(living.map(({ pid, started }) => [pid, started]))
  return processes.filter(({ pid, started }) => starts.get(pid) === started)
}

export const all = (): Array<Stat> => (usesPs() ? Ps.listHolders().filter(({ hasEnded }) => !hasEnded) : Proc.all())

export const readCommandLines = (pids: ReadonlyArray<number>): ReadonlyMap<number, string> =>
  usesPs() ? Ps.readCommandLines(pids) : new Map(pids.map((pid) => [pid, Proc.commandLineOf(pid)]))

/** Returns the entries of a process, as `NAME=value`: none if we may not look. */
export type EnvironmentReader = (pid: number) => ReadonlyArray<string>

/** The reader serves these processes. With `ps`, its first call reads them all. */
export const makeEnvironmentReader = (pids: ReadonlyArray<number>): EnvironmentReader => {
  if (!usesPs()) return Proc.environmentOf
  let environments: ReadonlyMap<number, ReadonlyArray<string>> | undefined
  return (pid) => (environments ??= Ps.readEnvironments(pids)).get(pid) ?? []
}

let reaper: Stat | undefined

/** The process that adopts our orphans: init, or an ancestor that has asked for them. The table does not say which, so we make an orphan. */
export const findReaper = (): number => {
  if (reaper !== undefined && read(reaper.pid)?.started === reaper.started) return reaper.pid
  try {
    const script = "sleep 0.2 >/dev/null 2>&1 & echo $!"
    const env = { PATH: process.env["PATH"] }
    const { stdout } = spawnSync("/bin/sh", ["-c", script], { env, cwd: "/", stdio: ["ignore", "pipe", "ignore"] })
    const orphan = readHolder(Number.parseInt(String(stdout)))
    reaper = orphan && read(orphan.parent)
  } catch {
    reaper = undefined
  }
  return reaper?.pid ?? 1
}
