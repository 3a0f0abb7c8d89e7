/**
 * Decides which processes belong to a target. `Shell`, `Isolated`, MCP over stdio and the eval runner all end what this
 * file chooses.
 *
 * - **Never older.** A member has not started before its target.
 * - **Numbers are reused.** A number counts only together with the start time of its process.
 * - **Relatives belong.** A process belongs if its parent does, or the leader of its group or session.
 * - **A variable alone condemns nobody**, because a command can hand its environment to an older supervisor. The process
 *   must also be an orphan, or our own child.
 * - **A limit proves descent.** No process can hand a resource limit over, and a daemon that sets its title keeps it.
 *
 * `ps` shows neither limits nor sessions. There, an orphan belongs if it shows the variable, whoever has started it. The watchdog of `Shell`
 * repeats the rules for `ps` in awk.
 */
import { hasOtherUser, lockLimitOf, type Stat } from "./proc.ts"
import { all, type EnvironmentReader, findReaper, makeEnvironmentReader, readHolder, usesPs } from "./table.ts"

/** The public `Target`, with the facts that only our own packages give. */
export interface Family {
  readonly pid: number | undefined
  readonly mark: string
  readonly hasExited?: () => boolean
  readonly mayBeOlder?: boolean
  /** The start time of the leader. */
  readonly started?: number | undefined
  /** The number that the leader had, if `pid` no longer gives it. It names the family's group only while a known member is in that group. */
  readonly formerPid?: number | undefined
  /** The members that an earlier search has found. */
  readonly known?: ReadonlyArray<Pick<Stat, "pid" | "started">>
  /** The limit of file locks that the leader has set, as its second mark. It has `limitDigits` digits. */
  readonly limit?: string | undefined
  /** This process starts no member but the leader, so its other children are strangers, whatever their marks. */
  readonly hasOneRoot?: boolean
}

export const limitDigits = 18

export interface Member {
  readonly found: Stat
  readonly family: Family
}

/** Whether the number of the leader still names the family. No number is reused while a group or a session has it. */
export const ownsNumber = ({ hasExited, pid, started }: Family, living?: ReadonlyMap<number, Stat>): boolean => {
  if (pid === undefined) return false
  const holder = living?.get(pid) ?? readHolder(pid)
  if (holder === undefined) return true
  return started === undefined ? hasExited?.() !== true : holder.started === started
}

/** "Never older". A target that we have started is never older than we are. */
const oldestOf = ({ hasExited, mayBeOlder, pid, started }: Family, living: ReadonlyMap<number, Stat>): number => {
  if (started !== undefined) return started
  if (mayBeOlder === true) return 0
  const leader = pid === undefined || hasExited?.() === true ? undefined : living.get(pid)
  return (leader ?? living.get(process.pid))?.started ?? 0
}

/** "Never older", for `ps`, which gives a start only to the second. Within the leader's second, a lower number has started earlier. */
const precedesLeader = ({ pid, started }: Stat, family: Family): boolean =>
  usesPs() && started === family.started && pid < (family.pid ?? family.formerPid ?? 0)

/** `NAME=a/b/c` carries the marks `NAME=a/b/c`, `NAME=a/b` and `NAME=a`. */
const marksIn = (entry: string): ReadonlyArray<string> =>
  entry.split("/").map((_, dropped, parts) => parts.slice(0, parts.length - dropped).join("/"))

/** The processes at one moment, and the families that are looked for among them. */
class Search {
  private readonly members: Map<number, Member>
  private readonly living: ReadonlyMap<number, Stat>
  private readonly since: ReadonlyMap<Family, number>
  /** The processes that are young enough for some family, oldest first. */
  private readonly candidates: ReadonlyArray<Stat>
  private readonly environmentOf: EnvironmentReader
  private readonly byLeader = new Map<number, Family>()
  private readonly byMark = new Map<string, Family>()
  private readonly byLimit = new Map<string | undefined, Family>()

  constructor(families: ReadonlyArray<Family>, members: Map<number, Member>) {
    this.members = members
    // sorted by age, so that a parent is found before its children
    const sorted = all().sort((a, b) => a.started - b.started || a.pid - b.pid)
    this.living = new Map(sorted.map((stat) => [stat.pid, stat]))
    this.since = new Map(families.map((family) => [family, oldestOf(family, this.living)]))
    const oldest = Math.min(...this.since.values())
    this.candidates = sorted.filter(({ pid, started }) => started >= oldest && pid !== process.pid)
    this.environmentOf = makeEnvironmentReader(this.candidates.map(({ pid }) => pid))
    for (const family of families) {
      this.byMark.set(family.mark, family)
      if (family.limit !== undefined) this.byLimit.set(family.limit, family)
      if (ownsNumber(family, this.living)) this.byLeader.set(family.pid!, family)
      for (const { pid, started } of family.known ?? [])
        if (this.living.get(pid)?.started === started) this.byLeader.set(pid, family)
      if (this.holdsFormerGroup(family)) this.byLeader.set(family.formerPid!, family)
    }
  }

  private holdsFormerGroup({ formerPid, known = [] }: Family): boolean {
    return known.some(({ pid, started }) => {
      const member = this.living.get(pid)
      return member?.started === started && member.group === formerPid
    })
  }

  /** Adds each new member as soon as it is found, and yields its number. */
  *add(): Iterable<number> {
    for (const found of this.candidates) {
      const { group, parent, pid, session, started } = found
      if (this.familyOfMember(pid) !== undefined) continue
      const relatives = [pid, parent, group, session].map((id) => this.byLeader.get(id) ?? this.familyOfMember(id))
      const family = relatives.find((one) => one !== undefined) ?? this.findByMarks(found)
      if (family === undefined || started < this.since.get(family)!) continue
      this.members.set(pid, { found, family })
      yield pid
    }
  }

  private familyOfMember(pid: number): Family | undefined {
    const member = this.members.get(pid)
    return member?.found.started === this.living.get(pid)?.started ? member?.family : undefined
  }

  private findByMarks(found: Stat): Family | undefined {
    const limit = this.byLimit.size === 0 ? undefined : lockLimitOf(found.pid)
    const proven = this.byLimit.get(limit)
    if (proven !== undefined) return proven
    const mark = this.environmentOf(found.pid)
      .flatMap(marksIn)
      .find((one) => this.byMark.has(one))
    if (mark === undefined) return undefined
    const family = this.byMark.get(mark)!
    if (precedesLeader(found, family)) return undefined
    // `su` resets the limit, and the shell of a nested agent sets its own
    const mayHaveLostLimit = limit?.length === limitDigits || hasOtherUser(found.pid)
    if (family.limit !== undefined && !mayHaveLostLimit) return undefined
    const isOwnChild = found.parent === process.pid && family.hasOneRoot !== true
    return isOwnChild || this.isOrphan(found) ? family : undefined
  }

  /** An orphan in the session of a living stranger was started by that stranger. */
  private isOrphan({ parent, pid, session }: Stat): boolean {
    const isForeign = session !== pid && this.living.has(session) && session !== this.living.get(process.pid)?.session
    return !isForeign && (parent === 1 || parent === findReaper())
  }
}

/** Searches once, and adds what it finds to `members`. Returns whether any was new. */
export const search = (
  families: ReadonlyArray<Family>,
  members: Map<number, Member>,
  onFound?: (pid: number) => void
): boolean => {
  let grows = false
  for (const pid of new Search(families, members).add()) {
    onFound?.(pid)
    grows = true
  }
  return grows
}
