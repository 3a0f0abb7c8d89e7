/**
 * A composite tool keeps its permit of `limits.tools` while its calls run. If those call it again, directly or through
 * other tools, every holder of a permit may wait for a call that needs one. Pure.
 */

/** A call with the permit that it keeps, or wants to keep. */
interface Host {
  readonly ownPermit: string | undefined
}

/**
 * Returns a call that must start beyond its limit, because no holder of its permit can end otherwise. The deepest one
 * goes first, so that few calls are open at a time.
 *
 * `waiting` has the calls whose permits are all taken, each with the calls around it that keep a permit.
 */
export const findDeadlocked = <T extends Host>(
  waiting: ReadonlyMap<T, ReadonlyArray<T>>,
  countTaken: (permit: string) => number
): T | undefined => {
  let stuck = [...waiting]
  for (;;) {
    const blocked = new Map<string | undefined, number>()
    for (const { ownPermit } of new Set(stuck.flatMap(([, holders]) => holders)))
      blocked.set(ownPermit, (blocked.get(ownPermit) ?? 0) + 1)
    const wanted = new Set(stuck.map(([{ ownPermit }]) => ownPermit))
    const inCycle = stuck.filter(
      ([{ ownPermit }, holders]) =>
        blocked.get(ownPermit) === countTaken(ownPermit!) && holders.some((holder) => wanted.has(holder.ownPermit))
    )
    if (inCycle.length === stuck.length) return inCycle.sort(([, a], [, b]) => b.length - a.length)[0]?.[0]
    stuck = inCycle
  }
}
