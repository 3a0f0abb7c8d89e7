/**
 * A composite tool keeps its permit of `limits.tools` while its calls run. If those call it again, directly or through
 * other tools, every holder of a permit may wait for a call that needs one. Pure.
 */

/** A call with the permit of `limits.tools` that it retains, or waits for. */
interface CompositeCall {
  readonly compositePermit: string | undefined
}

/**
 * Returns a call that must start beyond its limit, because no holder of its permit can end otherwise. The deepest one
 * goes first, so that few calls are open at a time.
 *
 * `waiting` has the calls whose permits are all taken, each with its enclosing calls that retain a permit.
 */
export const findDeadlocked = <T extends CompositeCall>(
  waiting: ReadonlyMap<T, ReadonlyArray<T>>,
  countTaken: (permit: string) => number
): T | undefined => {
  let suspects = [...waiting]
  for (;;) {
    const blockedHoldersByPermit = new Map<string | undefined, number>()
    for (const { compositePermit } of new Set(suspects.flatMap(([, holders]) => holders)))
      blockedHoldersByPermit.set(compositePermit, (blockedHoldersByPermit.get(compositePermit) ?? 0) + 1)
    const awaitedPermits = new Set(suspects.map(([{ compositePermit }]) => compositePermit))
    // A call stays suspect if all holders of its permit enclose suspects, and a suspect waits for a permit held around
    // this call. Repeat until no call drops out.
    const inCycle = suspects.filter(
      ([{ compositePermit }, holders]) =>
        blockedHoldersByPermit.get(compositePermit) === countTaken(compositePermit!) &&
        holders.some((holder) => awaitedPermits.has(holder.compositePermit))
    )
    if (inCycle.length === suspects.length) return inCycle.sort(([, a], [, b]) => b.length - a.length)[0]?.[0]
    suspects = inCycle
  }
}
