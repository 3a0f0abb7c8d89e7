/**
 * `Stop`: aborts the calls first, and their framework afterwards.
 */

/** How long a framework gets to store the results of stopped calls. */
const storing = 250

/**
 * Delays an abort for a framework that would drop the results of its calls. The calls stop on `first`. The framework gets `signal`, which aborts at once
 * if no call runs, and otherwise 250 ms after the last one has ended.
 *
 * @category Gather calls
 * @since 0.2.0
 */
export class Stop {
  readonly first: AbortSignal
  readonly signal: AbortSignal
  private readonly later = new AbortController()
  private holds = 0

  constructor(first: AbortSignal) {
    // a signal that lives as long as its server must not collect a listener for each request
    this.first = AbortSignal.any([first])
    this.signal = this.later.signal
    if (first.aborted) this.pass()
    else this.first.addEventListener("abort", passing(new WeakRef(this)), { once: true })
    stops.set(this.signal, this)
  }

  /** The stop whose `signal` this is. */
  static of(signal: AbortSignal | undefined): Stop | undefined {
    return signal === undefined ? undefined : stops.get(signal)
  }

  /** Delays `signal` until the returned function is called. */
  hold(): () => void {
    this.holds++
    return () => {
      if (!this.first.aborted) this.holds--
      else
        setTimeout(() => {
          this.holds--
          this.pass()
        }, storing)
    }
  }

  /** @internal */
  pass(): void {
    if (this.holds === 0) this.later.abort(this.first.reason)
  }
}

const stops = new WeakMap<AbortSignal, Stop>()

const passing = (stop: WeakRef<Stop>) => (): void => stop.deref()?.pass()
