/**
 * The commands of one step as a list of numbers, which is cheap to store and to compare. {@link Orders.text} makes them readable.
 */
const kinds = [
  "activated",
  "queued",
  "grace",
  "stagger",
  "decided",
  "stop",
  "drop",
  "undo",
  "start",
  "resume",
  "pause",
  "proceed"
] as const

export type Asked = (typeof kinds)[number]

const codes = Object.fromEntries(kinds.map((kind, i) => [kind, i])) as { readonly [K in Asked]: number }

const isStart = (order: number): boolean => order >> 16 === codes.start || order >> 16 === codes.resume
const isStoredSleep = (order: number): boolean => order >> 16 >= codes.pause
const isUndo = (order: number): boolean => order >> 16 === codes.undo
const isQueued = (order: number): boolean => order >> 16 === codes.queued
const isStop = (order: number): boolean => order >> 16 === codes.stop || order >> 16 === codes.drop

export class Orders {
  readonly list: Array<number> = []

  clear(): void {
    // setting the length to 0 is slower, and frees the storage
    while (this.list.length > 0) this.list.pop()
  }

  add(kind: Asked, node: number, cause = -1): void {
    this.list.push((codes[kind] << 16) | (node << 8) | (cause + 2))
  }

  /** The order must be: stops, undos, starts, and then changes of deadlines. */
  isInOrder(): boolean {
    let rank = 0
    for (const order of this.list) {
      const own = isStoredSleep(order) ? 3 : isStart(order) ? 2 : isUndo(order) ? 1 : 0
      if (own < rank) return false
      rank = own
    }
    return true
  }

  /** The scopes that must be undone. */
  undos(): ReadonlyArray<number> {
    return this.list.some(isUndo) ? this.list.filter(isUndo).map((order) => (order >> 8) & 255) : none
  }

  /** The calls that must start or continue. */
  starts(): ReadonlyArray<number> {
    return this.list.some(isStart) ? this.list.filter(isStart).map((order) => (order >> 8) & 255) : none
  }

  /** A decision must come before the stops that it causes. A negative `cause`, or a call, is not a decision. */
  stopsFollow(isDecisive: (cause: number) => boolean): boolean {
    return this.list.every((order, i) => {
      const cause = (order & 255) - 2
      if (!isStop(order) || !isDecisive(cause)) return true
      return this.list.indexOf((codes.decided << 16) | (cause << 8) | 1) < i
    })
  }

  /** Describes each missing and each unexpected command. Empty if both lists are equal. */
  differences(expected: Orders): ReadonlyArray<string> {
    if (same(this.list, expected.list)) return none
    const mine = sorted(this.list)
    const theirs = sorted(expected.list)
    const out: Array<string> = []
    if (!same(mine, theirs)) {
      out.push(...without(theirs, mine).map((order) => `missing command: ${show(order)}`))
      out.push(...without(mine, theirs).map((order) => `unexpected command: ${show(order)}`))
    } else {
      const order = (list: ReadonlyArray<number>, is: (order: number) => boolean) => list.filter(is)
      for (const is of [isQueued, isUndo, isStart]) {
        if (!same(order(this.list, is), order(expected.list, is)))
          out.push(`the commands are in another order: ${order(this.list, is).map(show).join(", ")}`)
      }
    }
    return out
  }

  text(): string {
    return this.list.map(show).join(", ")
  }
}

const none: ReadonlyArray<never> = []

const same = (a: ReadonlyArray<number>, b: ReadonlyArray<number>): boolean => {
  if (a.length !== b.length) return false
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false
  return true
}

const sorted = (list: ReadonlyArray<number>): ReadonlyArray<number> => list.slice().sort((a, b) => a - b)

const without = (list: ReadonlyArray<number>, others: ReadonlyArray<number>): ReadonlyArray<number> => {
  const left = others.slice()
  return list.filter((order) => {
    const at = left.indexOf(order)
    if (at !== -1) left.splice(at, 1)
    return at === -1
  })
}

const show = (order: number): string => {
  const kind = kinds[order >> 16]!
  const node = (order >> 8) & 255
  const cause = (order & 255) - 2
  return kind === "stop" || kind === "drop" ? `${kind} ${node} because of ${cause}` : `${kind} ${node}`
}
