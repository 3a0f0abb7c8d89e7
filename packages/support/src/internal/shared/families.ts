/**
 * Lets our own packages find the processes of a target, and end them with notice.
 */
import { setTimeout as sleep } from "node:timers/promises"
import { killNow, type Process, signal, whenGone } from "../../processes.ts"
import { type Family, type Member, search } from "../family.ts"
import type { Stat } from "../proc.ts"
import { filterLiving, hasTable, read, readHolder, usesPs } from "../table.ts"

export { type Family, limitDigits } from "../family.ts"
export { hasProc, lockLimitOf, mayHaveLater, type Stat } from "../proc.ts"
export { hasTable, readCommandLines, usesPs } from "../table.ts"

/** The start time of a process, even of a zombie. `undefined` without a process table. */
export const startOf = (pid: number): number | undefined => readHolder(pid)?.started

export const isAlive = ({ pid, started }: Process): boolean => read(pid)?.started === started

/** The processes of each family, oldest first. None without a process table. */
export const find = (families: ReadonlyArray<Family>): ReadonlyArray<ReadonlyArray<Stat>> => {
  const members = new Map<number, Member>()
  search(families, members)
  const found = new Map(families.map((family) => [family, new Array<Stat>()]))
  for (const member of members.values()) found.get(member.family)!.push(member.found)
  return [...found.values()]
}

/** Milliseconds. A process that outlasts SIGKILL for this long belongs to another user, or hangs in the kernel. */
const dyingMillis = 5_000

const pollMillis = 20

/**
 * Each run of `ps` blocks this process, so a poll uses the signal 0 there. That also counts a zombie or a reused number, which only delays SIGKILL
 * until its usual time.
 */
const mayAnyLive = (processes: ReadonlyArray<Stat>): boolean =>
  usesPs() ? processes.some(({ pid }) => signal(pid, 0)) : filterLiving(processes).length > 0

/**
 * Sends SIGTERM to all processes of the families, and kills what remains once they have ended or `isLate` holds.
 * Resolves with the processes that it could not end, and never rejects.
 */
export const end = async (families: ReadonlyArray<Family>, isLate: () => boolean): Promise<ReadonlyArray<Process>> => {
  const found = find(families)
  const known = found.flat()
  const groups = hasTable() ? [] : families.flatMap(({ pid }) => (pid === undefined ? [] : -pid))
  // a stopped process hears SIGTERM only when it continues
  for (const pid of [...known.map(({ pid }) => pid), ...groups]) if (signal(pid, "SIGTERM")) signal(pid, "SIGCONT")
  const hasLiving = (): boolean => mayAnyLive(known) || groups.some((group) => signal(group, 0))
  while (hasLiving() && !isLate()) await sleep(pollMillis)
  const killed = killNow(families.map((family, i): Family => ({ ...family, known: found[i]! }))).flat()
  await whenGone(killed, dyingMillis)
  return filterLiving(killed)
}
