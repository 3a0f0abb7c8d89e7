/**
 * Runs programs in worker threads, so that the host's event loop never waits for one.
 *
 * All programs share one worker, which starts on first use and does not keep the process alive while it is idle.
 *
 * - **A slow program gets the worker to itself.** The others move to a new worker, where they take their past events again.
 *   So ending a worker never ends another program.
 * - **A silent worker is ended.** The engine cannot interrupt a built-in function, so we watch the worker's heartbeat.
 */
import { existsSync } from "node:fs"
// not a named import, because many bundles declare `createRequire` in their banner
import Module from "node:module"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { Worker } from "node:worker_threads"
import type { Event, Failure, Limits, Program, Reaction } from "../protocol.ts"
import type { Job, Reply } from "./workerMain.ts"

/** One program. Wait for each reaction before you ask for the next. */
export interface Sandbox {
  readonly start: () => Promise<Reaction>
  readonly feed: (events: ReadonlyArray<Event>) => Promise<Reaction>
  /** Frees the program. A reaction that is still awaited never comes. */
  readonly close: () => void
}

/** The watchdog counts its own ticks, because the time that a frozen process loses is not the program's fault. */
const tickMillis = 50
/** A job that takes this many ticks is slow. With fewer, a busy machine would start new workers, and get busier. */
const slowTicks = 10
/** Beyond this many workers, programs wait for the slow one instead of moving. */
const maxWorkers = 8
/** An idle worker ends after this long, and gives its memory back. */
const idleMillis = 60_000

interface Resident {
  readonly id: number
  readonly program: Program
  readonly past: Array<Event>
  /** The worker that holds the program's machine. */
  lane: Lane | undefined
  isClosed: boolean
}

interface Request {
  readonly resident: Resident
  /** Absent for the start. */
  readonly events: ReadonlyArray<Event> | undefined
  readonly resolve: (reaction: Reaction) => void
}

const failed = (failure: Failure): Reaction => ({ taken: 0, commands: [], failure })

/** A bundler moves this file away from the worker's entry. The package may still be installed. */
const findEntry = (): URL => {
  // `import.meta` is empty in a CommonJS bundle
  const here = (import.meta as Partial<ImportMeta>).url ?? pathToFileURL(join(process.cwd(), "index.js")).href
  const beside = new URL(here.endsWith(".ts") ? "workerMain.ts" : "workerMain.js", here)
  if (existsSync(beside)) return beside
  try {
    const manifest = Module.createRequire(here).resolve("@toolscope/code/package.json")
    return new URL("dist/internal/sandbox/workerMain.js", pathToFileURL(manifest))
  } catch {
    throw new Error(
      "its files are missing, as happens in a bundle. Install @toolscope/code beside the bundle, or mark it as external"
    )
  }
}

/** Turbopack replaces `new Worker` by a function that cannot start ours. */
const startWorker = (workerData: object): Worker => {
  const entry = findEntry()
  try {
    // flags such as `--input-type` or a loader are meant for the host's own code
    return new Worker(entry, { workerData, execArgv: [], env: {} })
  } catch (cause) {
    const advice = "In a bundle, mark the @toolscope packages as external (Next.js: serverExternalPackages)"
    throw new Error(`its worker cannot start (${String(cause)}). ${advice}`, { cause })
  }
}

let workers = 0
let shared: Lane | undefined

/** One worker, and the requests that wait for it. */
class Lane {
  private readonly beats = new Int32Array(new SharedArrayBuffer(4))
  private readonly residents = new Set<Resident>()
  private readonly waiting = new Set<Request>()
  private readonly worker: Worker
  private phase: "starting" | "ready" | "ended" = "starting"
  private running: Request | undefined
  /** The watchdog of the running job, or the timer that ends an idle worker. */
  private timer: NodeJS.Timeout | undefined

  constructor(limits: Limits) {
    this.worker = startWorker({ beats: this.beats, limits })
    workers++
    this.worker.on("message", (reply: Reply) => this.receive(reply))
    this.worker.on("error", (error) => this.end(unavailable(error)))
    this.worker.on("exit", () => this.end(unavailable("its worker has ended")))
  }

  add(request: Request): void {
    this.waiting.add(request)
    this.next()
  }

  remove(resident: Resident): void {
    for (const request of this.waiting) if (request.resident === resident) this.waiting.delete(request)
    if (this.residents.delete(resident)) this.worker.postMessage({ type: "close", id: resident.id } satisfies Job)
    this.next()
  }

  private next(): void {
    if (this.running !== undefined || this.phase === "ended") return
    const [request] = this.waiting
    clearTimeout(this.timer)
    if (request === undefined) return this.rest()
    this.worker.ref()
    if (this.phase === "starting") return
    this.waiting.delete(request)
    this.running = request
    this.worker.postMessage(this.jobOf(request))
    this.watch(request.resident)
  }

  private rest(): void {
    this.worker.unref()
    if (this.residents.size > 0) return
    if (shared === this) this.timer = setTimeout(() => this.end(), idleMillis).unref()
    else this.end()
  }

  private jobOf({ events, resident }: Request): Job {
    const { id, past, program } = resident
    const isHere = resident.lane === this
    resident.lane = this
    this.residents.add(resident)
    if (events === undefined) return { type: "start", id, program }
    return isHere ? { type: "feed", id, events } : { type: "feed", id, events, moved: { program, events: past } }
  }

  private receive(reply: Reply): void {
    if (this.phase === "ended") return
    const { running } = this
    this.phase = "ready"
    this.running = undefined
    if (reply !== "ready" && running !== undefined) {
      for (const event of running.events?.slice(0, reply.taken) ?? []) running.resident.past.push(event)
      if (!running.resident.isClosed) running.resolve(reply)
      if (reply.isWorkerSpent === true) return this.end()
    }
    this.next()
  }

  private watch(resident: Resident): void {
    let [ticks, silent, beats] = [0, 0, this.beats[0]]
    this.timer = setInterval(() => {
      silent = beats === (beats = Atomics.load(this.beats, 0)) ? silent + 1 : 0
      if (++ticks < slowTicks) return
      if (resident.isClosed) this.end()
      else if (silent * tickMillis > resident.program.limits.time) this.end({ _tag: "LimitExceeded", limit: "time" })
      else if (shared === this && this.waiting.size > 0 && workers < maxWorkers) this.leaveTo(resident)
    }, tickMillis)
  }

  /** Moves every other program to another worker. */
  private leaveTo(stays: Resident | undefined): void {
    if (shared === this) shared = undefined
    const waiting = [...this.waiting]
    this.waiting.clear()
    for (const resident of this.residents) {
      if (resident === stays) continue
      resident.lane = undefined
      this.remove(resident)
    }
    waiting.forEach(submit)
  }

  /** Ends the worker. The running program fails, and so do the waiting ones if the worker never became ready. */
  private end(failure?: Failure): void {
    if (this.phase === "ended") return
    const victims = this.phase === "starting" ? [...this.waiting] : this.running === undefined ? [] : [this.running]
    this.phase = "ended"
    workers--
    clearTimeout(this.timer)
    void this.worker.terminate()
    for (const request of victims) {
      this.waiting.delete(request)
      if (failure !== undefined && !request.resident.isClosed) request.resolve(failed(failure))
    }
    this.leaveTo(undefined)
  }
}

const unavailable = (why: unknown): Failure => ({
  _tag: "Unavailable",
  message: `the sandbox cannot run: ${why instanceof Error ? why.message : String(why)}`
})

const submit = (request: Request): void => {
  const { lane, program } = request.resident
  try {
    ;(lane ?? (shared ??= new Lane(program.limits))).add(request)
  } catch (error) {
    request.resolve(failed(unavailable(error)))
  }
}

let count = 0

export const open = (program: Program): Sandbox => {
  const resident: Resident = { id: ++count, program, past: [], lane: undefined, isClosed: false }
  const ask = (events: Request["events"]): Promise<Reaction> =>
    new Promise((resolve) => submit({ resident, events, resolve }))
  return {
    start: () => ask(undefined),
    feed: ask,
    close: () => {
      resident.isClosed = true
      ;(resident.lane ?? shared)?.remove(resident)
    }
  }
}
