/**
 * `Stop`: aborts the calls first, and their framework afterwards.
 */

/** How long a framework gets to store the results of stopped calls. */
const storeResultsMillis = 250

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
  private readonly frameworkController = new AbortController()
  private holdCount = 0

  constructor(first: AbortSignal) {
    // Listen to a derived signal, so that one that lives as long as its server does not collect a listener for each
    // request.
    this.first = AbortSignal.any([first])
    this.signal = this.frameworkController.signal
    if (first.aborted) this.pass()
    else this.first.addEventListener("abort", makeAbortListener(new WeakRef(this)), { once: true })
    stopsBySignal.set(this.signal, this)
  }

  /** The stop whose `signal` this is. */
  static of(signal: AbortSignal | undefined): Stop | undefined {
    return signal === undefined ? undefined : stopsBySignal.get(signal)
  }

  /** Delays `signal` until the returned function is called. */
  hold(): () => void {
    this.holdCount++
    return () => {
      if (!this.first.aborted) this.holdCount--
      else
        setTimeout(() => {
          this.holdCount--
          this.pass()
        }, storeResultsMillis)
    }
  }

  /** Passes the abort on to the framework's `signal`, unless a call still delays it. @internal */
  pass(): void {
    if (this.holdCount === 0) this.frameworkController.abort(this.first.reason)
  }
}

const stopsBySignal = new WeakMap<AbortSignal, Stop>()

/** Defined outside the class, so that the listener refers to its `Stop` only weakly. */
const makeAbortListener = (stop: WeakRef<Stop>) => (): void => stop.deref()?.pass()
