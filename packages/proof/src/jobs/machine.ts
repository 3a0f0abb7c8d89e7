/**
 * Node's event loop in virtual time, for processes that can be killed. `Machine` owns the timers and clocks of this thread
 * between `install` and the function that it returns.
 *
 * - **As in Node**, a turn runs the due timers, and then the immediates.
 * - **No clock stands still.** Each callback takes a little time.
 */
import process from "node:process"

interface Task {
  readonly at: number
  run: () => void
}

const epoch = 1_800_000_000_000
const hangsAfterMillis = 1_800_000
const hangsAfterCallbacks = 60_000

const microtasks = (): Promise<void> => new Promise((resolve) => process.nextTick(resolve))

export class Machine {
  private now = 0
  private callbackMillis = 0.02
  private timers: Array<Task> = []
  private immediates: Array<Task> = []

  /** Returns the function that restores the real timers. */
  install(): () => void {
    const replacements: ReadonlyArray<readonly [object, string, unknown]> = [
      [globalThis, "setTimeout", (run: () => void, millis = 0) => this.addTimer(run, millis)],
      [globalThis, "clearTimeout", (timer: Task) => (this.timers = this.timers.filter((one) => one !== timer))],
      [globalThis, "setImmediate", (run: () => void) => this.addImmediate(run)],
      [globalThis, "clearImmediate", (task: Task) => Object.assign(task, { run: () => {} })],
      [Date, "now", () => epoch + Math.floor(this.now)],
      [performance, "now", () => this.now],
      [process.hrtime, "bigint", () => BigInt(Math.round(this.now * 1e6))],
      // stack traces would take half of the time
      [Error, "stackTraceLimit", 0]
    ]
    const originals = replacements.map(([target, name]) => [target, name, Reflect.get(target, name)] as const)
    for (const [target, name, value] of replacements) Reflect.set(target, name, value)
    return () => originals.forEach(([target, name, value]) => Reflect.set(target, name, value))
  }

  /** Returns `false` if nothing can happen any more, or if the process takes too long. */
  async runUntil(isOver: () => boolean): Promise<boolean> {
    const deadline = this.now + hangsAfterMillis
    await microtasks()
    for (let callbacks = 0; !isOver();) {
      if (this.immediates.length === 0) this.now = Math.max(this.now, this.timers[0]?.at ?? deadline + 1)
      if (this.now > deadline || callbacks > hangsAfterCallbacks) return false
      for (const due = this.now; (this.timers[0]?.at ?? Infinity) <= due; callbacks++)
        await this.call(this.timers.shift()!)
      callbacks += await this.runImmediates()
    }
    return true
  }

  /** Ends the process, and starts the next one some seconds later. Without `isLater`, time starts again. */
  async restart(callbackMillis: number, isLater: boolean): Promise<void> {
    // Effect's scheduler may be waiting for one of these, and serves the next process too
    for (let turns = 0; this.immediates.length > 0 && turns < 50; turns++) await this.runImmediates()
    this.now = isLater ? Math.ceil(this.now / 1_000) * 1_000 + 7_000 : 0
    this.callbackMillis = callbackMillis
    this.timers = []
    this.immediates = []
  }

  private async runImmediates(): Promise<number> {
    const tasks = this.immediates.splice(0)
    for (const task of tasks) await this.call(task)
    return tasks.length
  }

  private async call(task: Task): Promise<void> {
    task.run()
    await microtasks()
    this.now += this.callbackMillis
  }

  private addImmediate(run: () => void): Task {
    const task = { at: this.now, run }
    this.immediates.push(task)
    return task
  }

  private addTimer(run: () => void, millis: number): Task {
    const at = Math.floor(this.now) + Math.max(1, Math.trunc(millis))
    const timer = { at, run, ref: (): Task => timer, unref: (): Task => timer }
    this.timers.splice(this.timers.findLastIndex((one) => one.at <= at) + 1, 0, timer)
    return timer
  }
}
