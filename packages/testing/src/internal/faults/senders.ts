/**
 * Simulates the senders of signals. Undisturbed, a signal comes when its job waits for it.
 */
import * as Effect from "effect/Effect"
import { type Delivery, type DriverContext, failTrial } from "./driver.ts"
import { describeCause, sweptSessionId } from "./trial.ts"

/** A job at rest, and the names of the signals for which it waits. */
export interface WaitingJob {
  readonly id: string
  readonly signals?: ReadonlyArray<string> | undefined
}

/** By how much a late signal comes late if its job has no timer. */
const defaultDelayMillis = 86_400_000

const deliver = Effect.fnUntraced(function* ({ process }: DriverContext, delivery: Delivery) {
  const { id, job, signal, value } = delivery
  const send = signal.send(process.log, job, value, { id })
  const outcome = yield* send.pipe(
    Effect.map((isNew) => (isNew ? "came" : "came again")),
    Effect.catchReason("SignalError", "JobEnded", () => Effect.succeed("came after the end of its job")),
    Effect.catchCause((cause) => failTrial(process, "BadTest", describeCause(cause)))
  )
  process.trial.recordEvent(`the signal "${signal.name}" ${outcome}`)
  // a sender tries again until its signal is confirmed, so only count it now
  delivery.state = delivery.mode === "repeat of" && delivery.state === "unsent" ? "repeats" : "sent"
})

/** Chooses the fault of each signal, once in a trial, and sends the early ones. */
export const sendEarlySignals = Effect.fnUntraced(function* (driver: DriverContext) {
  const { people, process, progress } = driver
  progress.deliveries ??= (people.signals ?? []).map(({ job = sweptSessionId, signal, value }, index) => {
    const label = `the signal "${signal.name}"`
    const fault = process.trial.reachPoint({ kind: "signal", name: `signal ${signal.name}`, label, isRecovery: false })
    if (fault !== undefined) process.trial.recordEvent({ _tag: "fault", fault })
    return { signal, value, job, id: `event-${index + 1}`, mode: fault?.mode, state: "unsent" }
  })
  for (const delivery of progress.deliveries)
    if (delivery.mode === "early arrival of" && delivery.state === "unsent") yield* deliver(driver, delivery)
})

/**
 * Sends at most one signal, and returns whether it has. A late one is held back until just after the next timer of its job,
 * which `findWakeTime` gives.
 */
export const sendNextSignal = Effect.fnUntraced(function* (
  driver: DriverContext,
  jobs: ReadonlyArray<WaitingJob>,
  findWakeTime: (job: string) => Effect.Effect<number, unknown>
) {
  const { process, progress } = driver
  const { deliveries = [] } = progress
  for (const delivery of deliveries) {
    const { job, mode, signal, state } = delivery
    if (state === "sent" || mode === "loss of") continue
    const isAwaited = jobs.some(({ id, signals }) => id === job && signals?.includes(signal.name) === true)
    if (mode === "late arrival of" && isAwaited && delivery.dueAt === undefined) {
      const wakeTime = yield* findWakeTime(job)
      delivery.dueAt = wakeTime === Infinity ? process.world.now + defaultDelayMillis : wakeTime + 1
    }
    const isDue = delivery.dueAt === undefined ? isAwaited || state === "repeats" : delivery.dueAt <= process.world.now
    if (isDue) return yield* Effect.as(deliver(driver, delivery), true)
  }
  return false
})

/** When the next late signal comes, or `Infinity`. */
export const findNextSignalTime = ({ progress: { deliveries = [] } }: DriverContext): number =>
  Math.min(...deliveries.flatMap(({ dueAt, state }) => (state === "unsent" ? (dueAt ?? []) : [])))

/** Reports the signals for which jobs wait in vain. In the undisturbed run, the test has forgotten them. */
export const reportMissingSignals = Effect.fnUntraced(function* (
  { process }: DriverContext,
  jobs: ReadonlyArray<WaitingJob>
) {
  for (const { id, signals = [] } of jobs) {
    if (signals.length === 0) continue
    const isChild = id !== sweptSessionId
    const text = `the job ${isChild ? `${id} ` : ""}waits for the signal "${signals.join('" or "')}"`
    const fields = `signal, value${isChild ? `, job: ${JSON.stringify(id)}` : ""}`
    if (process.trial.plannedFaultIds.length === 0)
      return yield* failTrial(process, "BadTest", `${text}: pass signals: [{ ${fields} }]`)
    process.trial.recordEvent(process.trial.endlessWait ?? `${text}, which never comes`)
  }
})
