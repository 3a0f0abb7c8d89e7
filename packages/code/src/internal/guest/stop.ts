/**
 * Stops branches, and waits until they have ended.
 *
 * - **Leaves first.** A stopped branch runs its `finally` only after the stopped branches below it have ended.
 * - **Awaited is spared.** A branch that a live branch is waiting for keeps running, with everything that it needs.
 * - **A `finally` keeps what it starts**, but only until its own branch has ended.
 */
import { type Branch, enqueue } from "./branch.ts"

export interface Reach {
  /** Whether a stop may pass from a branch to this one, which it is waiting for. */
  readonly owns?: (need: Branch) => boolean
  /** Spare nothing for branches elsewhere, because the results are about to be undone. */
  readonly isForced?: boolean
}

let onStop: (branch: Branch) => void = () => {}

/** Registers the one listener that learns of each stopped branch at once. */
export const listen = (listener: typeof onStop): void => void (onStop = listener)

const childrenOf = ({ children, shields }: Branch): ReadonlyArray<Branch> =>
  [...children].filter(({ id }) => id <= (shields?.[0] ?? Infinity))

const isShielded = ({ shields }: Branch): boolean => shields?.[0] !== undefined

/** The branches that a stop of `roots` reaches. */
export const doomedBy = (roots: Iterable<Branch>, { isForced = false, owns }: Reach): ReadonlySet<Branch> => {
  // a `Set` also visits what is added during the loop, so no chain of branches can overflow the stack
  const doomed = new Set(roots)
  for (const branch of doomed) {
    for (const child of childrenOf(branch)) doomed.add(child)
    if (owns !== undefined) for (const need of branch.needs) if (owns(need)) doomed.add(need)
  }
  const isLive = (waiter: Branch): boolean => (doomed.has(waiter) ? isShielded(waiter) : !isForced && !waiter.isOff)
  const spared = new Set([...doomed].filter((branch) => [...branch.waiters].some(isLive)))
  for (const branch of spared)
    for (const other of [...branch.children, ...branch.needs]) if (doomed.has(other)) spared.add(other)
  for (const branch of spared) doomed.delete(branch)
  return doomed
}

/** Calls `then` once these stopped branches have ended: at once, if they all have. */
const after = (branches: Iterable<Branch>, then: () => void): void => {
  let left = 1
  const ended = (): void => {
    if (--left === 0) then()
  }
  for (const { stopping } of branches) {
    if (stopping?.onEnded === undefined) continue
    left++
    stopping.onEnded.push(ended)
  }
  ended()
}

/** Stops `roots` and what they own. Calls `then` once all of that has ended. */
export const stop = (roots: Iterable<Branch>, reach: Reach, then: () => void = () => {}): void => {
  const doomed = doomedBy(roots, reach)
  const fresh = [...doomed].filter(({ stopping }) => stopping === undefined)
  for (const branch of fresh) {
    branch.stopping = { onEnded: [] }
    onStop(branch)
  }
  for (const branch of fresh) {
    for (const need of branch.needs) if (!doomed.has(need)) lose(need)
    // only an older sibling counts, so that two branches never wait for each other's end
    const sources = branch.needs.filter(({ id, parent }) => parent === branch.parent && id < branch.id)
    const below = [...branch.children, ...sources].filter((other) => doomed.has(other))
    after(below, () => enqueue(() => finish(branch)))
  }
  after(doomed, then)
}

const finish = (branch: Branch): void => {
  branch.interrupt?.()
  branch.react(() =>
    stop(branch.children, {}, () => {
      const listeners = branch.stopping!.onEnded!
      branch.stopping!.onEnded = undefined
      for (const listener of listeners) enqueue(listener)
    })
  )
}

/** Notes a borrowed branch whose waiter no longer needs it. */
export const lose = (branch: Branch): void => {
  if (branch.settled === undefined) branch.block.lost.add(branch)
}
