/**
 * Kills servers with everything that they started, but never this process.
 *
 * If `/proc` exists, we find the processes of a server by parent, process group, session, and by a mark in the environment, which daemons keep, too.
 * We stop each process as we find it (SIGSTOP), so that it cannot start others, and look again until we find no more. Then we kill them all. On other
 * systems we kill the process group, on Windows the tree that `taskkill` knows.
 */
import { spawn } from "node:child_process"
import { readdirSync, readFileSync } from "node:fs"
import { setTimeout as sleep } from "node:timers/promises"

/** The environment variable with the mark: `OWNER/SERVER`. `OWNER` alone means all servers of a process. */
export const markName = "TOOLSCOPE_MCP_SERVER"

export interface Found {
  readonly pid: number
  /** Start time in clock ticks, which distinguishes this process from a later one with the same number. */
  readonly started: number
}

/** A server to kill: its process, unless that has ended, and everything that carries its mark. */
export interface Target {
  readonly pid: number | undefined
  readonly mark: string
}

const maxRounds = 50

/** Kills without waiting, and returns the processes that it found: none where it cannot look. Never throws. */
export const killTrees = (targets: ReadonlyArray<Target>): ReadonlyArray<Found> => {
  const pids = targets.flatMap(({ pid }) => pid ?? [])
  if (process.platform === "win32") {
    pids.forEach(killOnWindows)
    return []
  }
  const found = new Map<number, Found>()
  const marks = new Set(targets.map(({ mark }) => mark))
  for (let round = 0, grows = true; grows && round < maxRounds; round++) {
    grows = false
    for (const process of descendants(pids, marks, found)) {
      send(process.pid, "SIGSTOP")
      found.set(process.pid, process)
      grows = true
    }
  }
  for (const process of found.values()) send(process.pid, "SIGKILL")
  for (const pid of pids) send(-pid, "SIGKILL")
  return [...found.values()]
}

let due: { readonly targets: Array<Target>; readonly found: Promise<ReadonlyArray<Found>> } | undefined

/** Kills all targets of this turn of the event loop at once: with many servers, looking at every process takes the most time. */
export const killTogether = (target: Target): Promise<ReadonlyArray<Found>> => {
  if (due === undefined) {
    const targets: Array<Target> = []
    const found = new Promise<ReadonlyArray<Found>>((resolve) =>
      setImmediate(() => {
        due = undefined
        resolve(killTrees(targets))
      })
    )
    due = { targets, found }
  }
  due.targets.push(target)
  return due.found
}

const killOnWindows = (pid: number): void => {
  spawn("taskkill", ["/pid", String(pid), "/T", "/F"], { stdio: "ignore", windowsHide: true })
    .on("error", () => {
      send(pid, "SIGKILL")
    })
    .unref()
}

/** Waits until these processes have ended, but not longer than this. Zombies count as ended. */
export const whenGone = async (killed: ReadonlyArray<Found>, millis: number): Promise<void> => {
  const until = performance.now() + millis
  for (let left = killed; performance.now() < until; await sleep(5)) {
    left = left.filter(({ pid, started }) => stat(pid)?.started === started)
    if (left.length === 0) return
  }
}

/** The processes of this group that have not ended. Empty without `/proc`. */
export const inGroup = (id: number): ReadonlyArray<Found> => everything().filter(({ group }) => group === id)

/** The processes that belong to these servers and are not known yet. */
const descendants = (
  servers: ReadonlyArray<number>,
  marks: ReadonlySet<string>,
  known: ReadonlyMap<number, Found>
): ReadonlyArray<Found> => {
  const own = new Set([...known.keys(), ...servers])
  return everything()
    .sort((a, b) => a.started - b.started || a.pid - b.pid)
    .filter(({ group, parent, pid, session, started }) => {
      if (pid === process.pid || known.get(pid)?.started === started) return false
      const belongs = [pid, parent, group, session].some((id) => own.has(id)) || isMarked(markOf(pid), marks)
      // parents are older than their children, so one round finds a whole line
      if (belongs) own.add(pid)
      return belongs
    })
}

const everything = (): Array<Stat> => {
  try {
    return readdirSync("/proc").flatMap((name) => (/^\d+$/.test(name) ? (stat(Number(name)) ?? []) : []))
  } catch {
    return []
  }
}

interface Stat extends Found {
  readonly parent: number
  readonly group: number
  readonly session: number
}

/** `undefined` if the process has ended. */
const stat = (pid: number): Stat | undefined => {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, "utf8")
    // the name in brackets may contain anything
    const fields = text.slice(text.lastIndexOf(")") + 2).split(" ")
    const [state, parent, group, session] = fields
    if (state === "Z" || state === "X") return undefined
    return {
      pid,
      parent: Number(parent),
      group: Number(group),
      session: Number(session),
      started: Number(fields[19])
    }
  } catch {
    return undefined
  }
}

const isMarked = (mark: string, marks: ReadonlySet<string>): boolean =>
  mark !== "" && (marks.has(mark) || marks.has(mark.slice(0, mark.indexOf("/"))))

/** The mark in the environment of a process; empty if there is none, or we may not look. */
const markOf = (pid: number): string => {
  try {
    return new RegExp(`(?:^|\0)${markName}=([^\0]*)`).exec(readFileSync(`/proc/${pid}/environ`, "latin1"))?.[1] ?? ""
  } catch {
    return ""
  }
}

const send = (pid: number, signal: NodeJS.Signals): void => {
  try {
    process.kill(pid, signal)
  } catch {
    // the process has ended
  }
}
