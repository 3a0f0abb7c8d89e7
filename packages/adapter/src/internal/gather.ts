/**
 * Collects the calls of a turn. A framework starts each call by itself, so a turn is known only once its calls have arrived. Some frameworks announce
 * them before that.
 *
 * | state | a call arrives | the turn starts |
 * | --- | --- | --- |
 * | some announced calls are missing | joins the turn | a while after the last call: the others wait for approval, or start slowly |
 * | none is missing | joins the turn | with the next task of the event loop |
 * | the turn has started | opens another turn | |
 *
 * A `Key` is the object that identifies a turn. `patience` gives the number of milliseconds to wait for further calls.
 */

export interface GatherOptions<Key, Call> {
  /** How many milliseconds to wait for further calls. `missing` is `undefined` if no call of the turn was announced. */
  readonly patience: (missing: number | undefined) => number
  /** The ids of the calls that a new turn is known to have. */
  readonly expected?: (key: Key) => ReadonlyArray<string>
  /** Receives the calls in the order of their announcement. Calls that were not announced come last. */
  readonly onGathered: (key: Key, calls: ReadonlyArray<Call>) => void
}

interface PendingTurn<Call> {
  /** The ids of the calls that the turn is known to have, in order. */
  readonly announced: Array<string>
  /** The announced calls that have neither arrived nor been withdrawn. */
  readonly missing: Array<string>
  calls: Array<Call>
  cancelTimer: (() => void) | undefined
}

/**
 * Collects calls into turns. An object identifies each turn, whose state lives as long as that object.
 */
export class Gather<Key extends object, Call extends { readonly id: string }> {
  private readonly turns = new WeakMap<Key, PendingTurn<Call>>()
  private readonly pendingTurns = new Set<PendingTurn<Call>>()
  private readonly emptyWaiters: Array<() => void> = []
  private readonly options: GatherOptions<Key, Call>

  constructor(options: GatherOptions<Key, Call>) {
    this.options = options
  }

  /** The model has made this call. */
  announce(key: Key, id: string): void {
    const turn = this.getOrCreateTurn(key)
    turn.announced.push(id)
    turn.missing.push(id)
  }

  /** The call will not run in this turn. */
  withdraw(key: Key, id: string): void {
    const { missing } = this.getOrCreateTurn(key)
    const index = missing.indexOf(id)
    if (index >= 0) missing.splice(index, 1)
  }

  arrive(key: Key, call: Call): void {
    const turn = this.getOrCreateTurn(key)
    this.withdraw(key, call.id)
    turn.calls.push(call)
    this.pendingTurns.add(turn)
    turn.cancelTimer?.()
    const missingCount = turn.announced.length === 0 ? undefined : turn.missing.length
    turn.cancelTimer = startTimer(this.options.patience(missingCount), () => {
      const calls = sortByAnnouncement(turn)
      turn.calls = []
      turn.cancelTimer = undefined
      this.pendingTurns.delete(turn)
      this.options.onGathered(key, calls)
      if (this.isEmpty()) for (const resolve of this.emptyWaiters.splice(0)) resolve()
    })
  }

  isEmpty(): boolean {
    return this.pendingTurns.size === 0
  }

  /** Waits until every collected turn has started. */
  async empty(): Promise<void> {
    if (this.isEmpty()) return
    await new Promise<void>((resolve) => this.emptyWaiters.push(resolve))
  }

  private getOrCreateTurn(key: Key): PendingTurn<Call> {
    let turn = this.turns.get(key)
    if (turn === undefined) {
      const expected = this.options.expected?.(key) ?? []
      turn = { announced: [...expected], missing: [...expected], calls: [], cancelTimer: undefined }
      this.turns.set(key, turn)
    }
    return turn
  }
}

/**
 * Returns a function that cancels the timer. For no delay it uses `setImmediate`, because a timeout of 0 lasts a
 * millisecond, which is longer than most turns take.
 */
const startTimer = (millis: number, run: () => void): (() => void) => {
  if (millis === 0 && typeof setImmediate === "function") {
    const immediate = setImmediate(run)
    return () => clearImmediate(immediate)
  }
  const timer = setTimeout(run, millis)
  return () => clearTimeout(timer)
}

const sortByAnnouncement = <Call extends { readonly id: string }>({
  announced,
  calls
}: PendingTurn<Call>): ReadonlyArray<Call> => {
  if (announced.length === 0) return calls
  const ranks = new Map<string, number>()
  for (const id of announced) if (!ranks.has(id)) ranks.set(id, ranks.size)
  return calls.toSorted((a, b) => (ranks.get(a.id) ?? ranks.size) - (ranks.get(b.id) ?? ranks.size))
}
