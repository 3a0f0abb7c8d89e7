/**
 * Collects the events of each effect: when it reached the gate, how it ended, and if it was undone. Judges nothing.
 */
import type { Event, EventOf } from "./eventTypes.ts"

export type EffectEvent = Extract<Event, { readonly type: `effect.${string}` }>
export type EffectState = "absent" | "committed" | "unknown" | "compensated" | "compensationFailed"

/** One arrival of an effect at the gate. */
export interface GatePassage {
  readonly attempt: number
  readonly intended: EventOf<"effect.intended">
  /** The results that were recorded before the next arrival. The first one counts. */
  readonly fates: ReadonlyArray<EventOf<"effect.refused" | "effect.committed" | "effect.unknown">>
}

export interface EffectTrace {
  readonly key: string
  readonly events: ReadonlyArray<EffectEvent>
  readonly passages: ReadonlyArray<GatePassage>
  readonly compensating: ReadonlyArray<EventOf<"effect.compensating">>
  readonly compensated: ReadonlyArray<EventOf<"effect.compensated" | "effect.compensationFailed">>
}

const isEffectEvent = (event: Event): event is EffectEvent => event.type.startsWith("effect.")

/** Did the gate refuse the effect, so that it never began? */
export const wasRefusedAtGate = ({ reason }: EventOf<"effect.refused">): boolean =>
  reason === "stop" || reason === "journal" || reason === "contract"

type Mutable<T> = { -readonly [K in keyof T]: T[K] extends ReadonlyArray<infer A> ? Array<A> : T[K] }

export const traceEffects = (events: ReadonlyArray<Event>): ReadonlyArray<EffectTrace> => {
  const traces = new Map<string, Mutable<EffectTrace>>()
  for (const event of events) {
    if (!isEffectEvent(event)) continue
    let trace = traces.get(event.key)
    if (trace === undefined) {
      trace = { key: event.key, events: [], passages: [], compensating: [], compensated: [] }
      traces.set(event.key, trace)
    }
    trace.events.push(event)
    switch (event.type) {
      case "effect.intended":
        trace.passages.push({ attempt: event.attempt, intended: event, fates: [] })
        break
      case "effect.refused": {
        // the result of an attempt that was left behind may come after another attempt has started
        const passage = trace.passages.findLast(({ attempt }) => attempt === event.attempt)
        if (passage !== undefined) (passage.fates as Array<typeof event>).push(event)
        break
      }
      case "effect.committed":
      case "effect.unknown": {
        // the gate may refuse an attempt that was left behind while the effect of its retry is passing
        const latestAttempt = Math.max(...trace.passages.map(({ attempt }) => attempt))
        const pendingPassage = trace.passages.find(
          ({ attempt, fates }) => attempt === latestAttempt && fates.length === 0
        )
        const lastPassage = trace.passages.at(-1)
        const passage =
          lastPassage?.fates[0]?.type === "effect.refused" && lastPassage.intended.run === pendingPassage?.intended.run
            ? pendingPassage
            : lastPassage
        ;(passage?.fates as Array<typeof event> | undefined)?.push(event)
        break
      }
      case "effect.compensating":
        trace.compensating.push(event)
        break
      case "effect.compensated":
      case "effect.compensationFailed":
        trace.compensated.push(event)
    }
  }
  return [...traces.values()]
}

/** The state of an effect after these events. A repetition that did not happen leaves the earlier state. */
export const effectStateAfter = (events: ReadonlyArray<EffectEvent>): EffectState => {
  let state: EffectState = "absent"
  let stateBeforeIntent: EffectState = "absent"
  for (const event of events) {
    if (event.type === "effect.intended") stateBeforeIntent = state
    else if (event.type === "effect.committed") state = "committed"
    else if (event.type === "effect.unknown") state = "unknown"
    else if (event.type === "effect.compensated") state = "compensated"
    else if (event.type === "effect.compensationFailed") state = "compensationFailed"
    else if (event.type === "effect.refused" && !wasRefusedAtGate(event)) state = stateBeforeIntent
  }
  return state
}
