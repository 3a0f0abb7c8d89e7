/** A wait for held calls lasts until its job has got past them, whatever progress their siblings make. */
import type { RunEvents, Tick } from "../../log/encode.ts"
import type { OpenCall } from "../../log/inbox/records.ts"
import { eventsOf } from "../../log/inbox/signs.ts"
import { hasOnlyContinuedCalls, progressIn } from "../progress.ts"

/** Whether the call has ended in these events, or its handler has got further. */
export const getsPast = (runEvents: RunEvents, { node, place }: OpenCall): boolean =>
  runEvents.run === place &&
  eventsOf(runEvents).some((event) => {
    if (!("node" in event) || event.node !== node) return false
    if (event.type === "ended" || event.type === "leftBehind") return event.result !== "retry"
    return event.type === "question" || (event.type === "effect" && event.state === "committed" && "value" in event)
  })

/** Whether a record of a wait still counts. `progress` is that of the job when the record was stored. */
export const isStillWaiting = (
  ticks: ReadonlyArray<Tick>,
  progress: number,
  openCalls: ReadonlyArray<OpenCall>
): boolean =>
  progress === progressIn(ticks) ||
  hasOnlyContinuedCalls(ticks, progress) ||
  openCalls.some((call) => !ticks.some(({ parts, seq }) => seq >= call.seq && parts.some((one) => getsPast(one, call))))
