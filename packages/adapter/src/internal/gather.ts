/**
 * Collects the calls of a turn. A framework starts each call by itself, so a turn is known only once its calls have arrived. Some frameworks announce
 * them before that.
 *
 * | state | a call arrives | the turn starts |
 * | --- | --- | --- |
 * | some announced calls are missing | joins the turn | a while after the last call: the others wait for approval, or start slowly |
 * | none is missing | joins the turn | with the next task of the event loop |
 * | the turn has started | opens another turn | |
 */

/**
 * @since 0.2.0
 */
export interface GatherOptions<Key, Call> {
  /** How many milliseconds to wait for further calls. `missing` is `undefined` if no call of the turn was announced. */
  readonly patience: (missing: number | undefined) => number
  /** The ids of the calls that a new turn is known to have. */
  readonly expected?: (key: Key) => ReadonlyArray<string>
  /** Receives the calls in the order of their announcement. Calls that were not announced come last. */
  readonly onGathered: (key: Key, calls: ReadonlyArray<Call>) => void
}

interface Gathering<Call> {
  readonly announced: Array<string>
  readonly missing: Array<string>
  calls: Array<Call>
  cancel: (() => void) | undefined
}

/**
 * Collects calls into turns. An object identifies each turn, whose state lives as long as that object.
 *
 * @category Gather calls
 * @since 0.2.0
 */
export class Gather<Key extends object, Call extends { readonly id: string }> {
  private readonly turns = new WeakMap<Key, Gathering<Call>>()
  private readonly open = new Set<Gathering<Call>>()
  private readonly waiting: Array<() => void> = []
  private readonly options: GatherOptions<Key, Call>

  constructor(options: GatherOptions<Key, Call>) {
    this.options = options
  }

  /** The model has made this call. */
  announce(key: Key, id: string): void {
    const turn = this.turnOf(key)
    turn.announced.push(id)
    turn.missing.push(id)
  }

  /** The call will not run in this turn. */
  withdraw(key: Key, id: string): void {
    const { missing } = this.turnOf(key)
    const at = missing.indexOf(id)
    if (at >= 0) missing.splice(at, 1)
  }

  arrive(key: Key, call: Call): void {
    const turn = this.turnOf(key)
    this.withdraw(key, call.id)
    turn.calls.push(call)
    this.open.add(turn)
    turn.cancel?.()
    turn.cancel = after(this.options.patience(turn.announced.length === 0 ? undefined : turn.missing.length), () => {
      const calls = inOrder(turn)
      turn.calls = []
      turn.cancel = undefined
      this.open.delete(turn)
      this.options.onGathered(key, calls)
      if (this.isEmpty()) for (const resolve of this.waiting.splice(0)) resolve()
    })
  }

  isEmpty(): boolean {
    return this.open.size === 0
  }

  /** Waits until every collected turn has started. */
  async empty(): Promise<void> {
    if (this.isEmpty()) return
    await new Promise<void>((resolve) => this.waiting.push(resolve))
  }

  private turnOf(key: Key): Gathering<Call> {
    let turn = this.turns.get(key)
    if (turn === undefined) {
      const expected = this.options.expected?.(key) ?? []
      turn = { announced: [...expected], missing: [...expected], calls: [], cancel: undefined }
      this.turns.set(key, turn)
    }
    return turn
  }
}

/** Returns a function that cancels the timer. A timeout of 0 lasts a millisecond, which is longer than most turns take. */
const after = (millis: number, run: () => void): (() => void) => {
  if (millis === 0 && typeof setImmediate === "function") {
    const immediate = setImmediate(run)
    return () => clearImmediate(immediate)
  }
  const timer = setTimeout(run, millis)
  return () => clearTimeout(timer)
}

const inOrder = <Call extends { readonly id: string }>({ announced, calls }: Gathering<Call>): ReadonlyArray<Call> => {
  if (announced.length === 0) return calls
  const ranks = new Map<string, number>()
  for (const id of announced) if (!ranks.has(id)) ranks.set(id, ranks.size)
  return calls.toSorted((a, b) => (ranks.get(a.id) ?? ranks.size) - (ranks.get(b.id) ?? ranks.size))
}
