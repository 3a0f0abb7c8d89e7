/**
 * Reads processes from `ps`, on a system without `/proc`. Nothing here throws.
 *
 * The ps(1) of macOS documents each flag and keyword that it gets: `-A`, `-E`, `-o KEYWORD=`, `-p`, `-ww`, and `pid`, `ppid`, `pgid`, `state`,
 * `lstart`, `command`. They show no limits, no usable session, and a start only to the second.
 */
import { spawnSync } from "node:child_process"
import type { Holder } from "./proc.ts"

/** The locale and the zone fix the form of `lstart`. */
const env = { PATH: "/bin:/usr/bin", LC_ALL: "C", TZ: "UTC" }

const maxAttempts = 3
const timeoutMillis = 5_000

interface Listing {
  /** The number that `ps` itself had. */
  readonly pid: number | undefined
  readonly text: string
}

/** Tries again if `ps` could not start or was killed, as by Ctrl-C. An empty listing would mean that every process has ended. */
const runPs = (flags: ReadonlyArray<string>, keywords: ReadonlyArray<string>): Listing => {
  const words = [...flags, "-ww", ...keywords.flatMap((keyword) => ["-o", `${keyword}=`])]
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    try {
      const options = { env, cwd: "/", encoding: "utf8", maxBuffer: Infinity, timeout: timeoutMillis } as const
      const { pid, status, stdout } = spawnSync("ps", words, options)
      if (typeof status === "number") return { pid, text: stdout }
    } catch {
      // the runtime forbids child processes
      break
    }
  }
  return { pid: undefined, text: "" }
}

const rowKeywords = ["pid", "ppid", "pgid", "state", "lstart"]

/** As in `  412     1   412 Ss   Mon Jan  4 09:05:07 2027`. */
const rowPattern = /^ *(\d+) +(\d+) +(\d+) +(\S+) +\w+ +(\w+) +(\d+) +(\d\d:\d\d:\d\d) +(\d+) *$/gm

const months = "JanFebMarAprMayJunJulAugSepOctNovDec"

/** A start is the number YYYYMMDDhhmmss, which the watchdog of `Shell` can also compute, with awk. */
export const parseRows = (text: string): ReadonlyArray<Holder> =>
  Array.from(text.matchAll(rowPattern), ([, pid, parent, group, state, month, day, time, year]) => {
    const date = Number(year) * 10_000 + (months.indexOf(month!) / 3 + 1) * 100 + Number(day)
    return {
      pid: Number(pid),
      parent: Number(parent),
      group: Number(group),
      // a group lies within one session, so it is the part of that session which we can see
      session: Number(group),
      started: date * 1_000_000 + Number(time!.replaceAll(":", "")),
      hasEnded: state!.startsWith("Z")
    }
  })

/** Whether `ps` runs, and lists itself as our child. In another PID namespace, it would show strangers under the numbers of our processes. */
export const showsOurProcesses = (): boolean => {
  const listing = runPs(["-A"], rowKeywords)
  return parseRows(listing.text).some(({ parent, pid }) => pid === listing.pid && parent === process.pid)
}

/** Leaves out `ps` itself, which each search would find as a new child of this process. */
export const listHolders = (): ReadonlyArray<Holder> => {
  const listing = runPs(["-A"], rowKeywords)
  return parseRows(listing.text).filter(({ pid }) => pid !== listing.pid)
}

export const readHolders = (pids: ReadonlyArray<number>): ReadonlyArray<Holder> =>
  pids.length === 0 ? [] : parseRows(runPs(["-p", pids.join(",")], rowKeywords).text)

/** Also asks for this process, so the result is empty only if `ps` has refused a flag. */
const readLines = (pids: ReadonlyArray<number>, ...flags: ReadonlyArray<string>): ReadonlyMap<number, string> => {
  const { text } = runPs([...flags, "-p", [...new Set([process.pid, ...pids])].join(",")], ["pid", "command"])
  return new Map(Array.from(text.matchAll(/^ *(\d+) +(.*)$/gm), ([, pid, line]) => [Number(pid), line!]))
}

export const readCommandLines = (pids: ReadonlyArray<number>): ReadonlyMap<number, string> => readLines(pids)

/** The words of each environment. macOS hides those of other users, and of its own programs, such as `/bin/sleep`. */
export const readEnvironments = (pids: ReadonlyArray<number>): ReadonlyMap<number, ReadonlyArray<string>> => {
  const ofMacOs = readLines(pids, "-E")
  // other systems refuse `-E`, and call it `e`
  const lines = ofMacOs.size > 0 ? ofMacOs : readLines(pids, "e")
  const commandLines = readLines(pids)
  return new Map(
    Array.from(lines, ([pid, line]) => {
      // `ps` prints the arguments and the variables as one text, and a mark among the arguments must not count
      const argumentWords = new Set(commandLines.get(pid)?.split(" "))
      return [pid, line.split(" ").filter((word) => !argumentWords.has(word))]
    })
  )
}
