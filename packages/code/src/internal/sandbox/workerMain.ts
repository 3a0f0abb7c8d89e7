/**
 * The entry of a worker thread. It holds the machines of many programs, and works on one job at a time.
 */
import { parentPort, workerData } from "node:worker_threads"
import { currentVersion } from "../guest/rules.ts"
import type { Event, Limits, Program, Reaction } from "../protocol.ts"
import { Machine } from "./machine.ts"

export type Job =
  | { readonly type: "start"; readonly id: number; readonly program: Program }
  /** With `moved`, the program comes from another worker, and first catches up with the events that it took there. */
  | {
      readonly type: "feed"
      readonly id: number
      readonly events: ReadonlyArray<Event>
      readonly moved?: { readonly program: Program; readonly events: ReadonlyArray<Event> }
    }
  | { readonly type: "close"; readonly id: number }

/** The worker sends `"ready"` once, and then a reaction to each job except `close`. */
export type Reply = "ready" | Reaction

const port = parentPort!
const { beats, limits: usual } = workerData as { readonly beats: Int32Array; readonly limits: Limits }
const beat = (): void => void Atomics.add(beats, 0, 1)
const machines = new Map<number, Machine>()

// Node warns that it strips types experimentally, and our users cannot act on that warning.
process.emitWarning = () => {}

// The first program loads the parsers and the engine's code, and would count as slow.
const first = await Machine.make(usual, beat)
first.start({
  version: currentVersion,
  source: "await Promise.all([0 as number])",
  limits: usual,
  tools: [],
  startedAt: 0,
  seed: 0
})
first.dispose()

/** The next program's machine is made while the worker is idle. */
let spare = await Machine.make(usual, beat)
let isSpareTaken = false

const machineFor = (limits: Limits): Machine | Promise<Machine> => {
  if (isSpareTaken || JSON.stringify(spare.limits) !== JSON.stringify(limits)) return Machine.make(limits, beat)
  isSpareTaken = true
  return spare
}

const start = async (id: number, program: Program): Promise<Reaction> => {
  const machine = await machineFor(program.limits)
  machines.set(id, machine)
  return machine.start(program)
}

const react = async (job: Exclude<Job, { type: "close" }>): Promise<Reaction> => {
  if (job.type === "start") return start(job.id, job.program)
  const { events, id, moved } = job
  if (moved !== undefined) {
    let { failure } = await start(id, moved.program)
    for (const event of moved.events) failure ??= machines.get(id)!.feed([event]).failure
    if (failure !== undefined) return { taken: 0, commands: [], failure }
  }
  return machines.get(id)!.feed(events)
}

const work = async (job: Job): Promise<void> => {
  if (job.type !== "close") return port.postMessage((await react(job)) satisfies Reply)
  const machine = machines.get(job.id)
  machines.delete(job.id)
  machine?.dispose()
  if (machine === undefined || (!isSpareTaken && JSON.stringify(spare.limits) === JSON.stringify(machine.limits)))
    return
  if (!isSpareTaken) spare.dispose()
  spare = await Machine.make(machine.limits, beat)
  isSpareTaken = false
}

let queue = Promise.resolve()
port.on("message", (job: Job) => void (queue = queue.then(() => work(job))))
port.postMessage("ready" satisfies Reply)
