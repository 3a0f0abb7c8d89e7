/** Replays the stored runs of a session without its code or tools, and links each run to the call that has begun it. */
import { decodeOpening, type DecodedOpening, type RunEvents, type Tick } from "../../log/encode.ts"
import { parseCallerOf } from "../../plan/node.ts"
import type { Instant } from "../../run/event.ts"
import type { CallFacts } from "../../run/facts.ts"
import type { Run } from "../../run/runState.ts"
import { userIn } from "../duplicates/otherSessions.ts"
import { replayRunEvents } from "../recovery/recovery.ts"
import { rebuildRunBeforeEvents } from "./readLog.ts"

/** The events of one run in one tick, with the time and the sequence number of that tick. */
export type TimedRunEvents = RunEvents & Instant & { readonly seq: number }

export interface StoredRun {
  readonly run: Run
  readonly opened: DecodedOpening
  readonly eventsByTick: ReadonlyArray<TimedRunEvents>
  /** The call whose handler began the run. `tries` numbers the attempt that did so, without repetitions after a crash. */
  readonly caller: (StoredCall & { readonly tries: number }) | undefined
  /** Returns the node of a call by its path. */
  readonly nodeOf: (call: string) => number
}

export interface StoredCall {
  /** The run to which the call belongs. */
  readonly storedRun: StoredRun
  readonly call: CallFacts
}

/** The call at this node of a run. The node must be a call. */
export const storedCallAt = (storedRun: StoredRun, node: number): StoredCall => ({
  storedRun,
  call: storedRun.run.calls.at(node)
})

/** The stored runs of a session. Each is replayed on first use, with stub tools and with its secrets unmasked. */
export class History {
  /** By place: the stored events of that run, tick by tick. */
  readonly eventsByPlace = new Map<string, Array<TimedRunEvents>>()
  /** The owner of the chat. */
  readonly user: string | undefined
  /** Distinguishes the session from another one with the same id, such as one that was deleted. */
  readonly salt: string | undefined
  private readonly runs = new Map<string, StoredRun>()

  constructor(ticks: ReadonlyArray<Tick>) {
    this.user = userIn(ticks)
    this.salt = ticks[0]?.salt
    ticks.forEach(({ age, parts, time }, seq) => {
      for (const runEvents of parts) {
        if (!this.eventsByPlace.has(runEvents.run)) this.eventsByPlace.set(runEvents.run, [])
        this.eventsByPlace.get(runEvents.run)!.push({ ...runEvents, age, time, seq })
      }
    })
  }

  /** Replays the run at this place, and its callers. The place must exist. */
  at(place: string): StoredRun {
    const cached = this.runs.get(place)
    if (cached !== undefined) return cached
    const eventsByTick = this.eventsByPlace.get(place)!
    const opened = decodeOpening(eventsByTick[0]!.opened!)
    const run = rebuildRunBeforeEvents(opened, opened.plan)
    for (const runEvents of eventsByTick) replayRunEvents(run, runEvents)
    const callerRef = parseCallerOf(opened.opening)
    const parent = callerRef && this.at(callerRef.place)
    const caller = parent && { ...storedCallAt(parent, parent.nodeOf(callerRef.call)), tries: callerRef.tries }
    let nodes: ReadonlyMap<string, number> | undefined
    const nodeOf = (call: string) =>
      (nodes ??= new Map(run.compiled.calls().map(({ id, index }) => [id, index]))).get(call)!
    const stored = { run, opened, eventsByTick, caller, nodeOf }
    this.runs.set(place, stored)
    return stored
  }
}

/** A call and the calls around it, innermost first. */
export const listCallChain = (storedCall: StoredCall): ReadonlyArray<StoredCall> =>
  storedCall.storedRun.caller === undefined ? [storedCall] : [storedCall, ...listCallChain(storedCall.storedRun.caller)]
