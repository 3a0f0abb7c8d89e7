/**
 * Collects the events of each effect: when it reached the gate, how it ended, and if it was undone. Judges nothing.
 */
import type { Event, Of } from "./eventTypes.ts"

export type EffectEvent = Extract<Event, { readonly type: `effect.${string}` }>
export type EffectState = "absent" | "committed" | "unknown" | "compensated" | "compensationFailed"

/** One arrival of an effect at the gate. */
export interface Passage {
  readonly attempt: number
  readonly intended: Of<"effect.intended">
  /** The results that were recorded before the next arrival. The first one counts. */
  readonly fates: ReadonlyArray<Of<"effect.refused" | "effect.committed" | "effect.unknown">>
}

export interface EffectTrace {
  readonly key: string
  readonly events: ReadonlyArray<EffectEvent>
  readonly passages: ReadonlyArray<Passage>
  readonly compensating: ReadonlyArray<Of<"effect.compensating">>
  readonly compensated: ReadonlyArray<Of<"effect.compensated" | "effect.compensationFailed">>
}

const isEffect = (event: Event): event is EffectEvent => event.type.startsWith("effect.")

/** Did the gate refuse the effect, so that it never began? */
export const atGate = ({ reason }: Of<"effect.refused">): boolean =>
  reason === "stop" || reason === "journal" || reason === "contract"

type Open<T> = { -readonly [K in keyof T]: T[K] extends ReadonlyArray<infer A> ? Array<A> : T[K] }

export const tracesOf = (events: ReadonlyArray<Event>): ReadonlyArray<EffectTrace> => {
  const traces = new Map<string, Open<EffectTrace>>()
  for (const event of events) {
    if (!isEffect(event)) continue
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
        const own = trace.passages.findLast(({ attempt }) => attempt === event.attempt)
        if (own !== undefined) (own.fates as Array<typeof event>).push(event)
        break
      }
      case "effect.committed":
      case "effect.unknown": {
        // the gate may refuse an attempt that was left behind while the effect of its retry is passing
        const latest = Math.max(...trace.passages.map(({ attempt }) => attempt))
        const passing = trace.passages.find(({ attempt, fates }) => attempt === latest && fates.length === 0)
        const last = trace.passages.at(-1)
        const own =
          last?.fates[0]?.type === "effect.refused" && last.intended.run === passing?.intended.run ? passing : last
        ;(own?.fates as Array<typeof event> | undefined)?.push(event)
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
export const stateAfter = (events: ReadonlyArray<EffectEvent>): EffectState => {
  let state: EffectState = "absent"
  let earlier: EffectState = "absent"
  for (const event of events) {
    if (event.type === "effect.intended") earlier = state
    else if (event.type === "effect.committed") state = "committed"
    else if (event.type === "effect.unknown") state = "unknown"
    else if (event.type === "effect.compensated") state = "compensated"
    else if (event.type === "effect.compensationFailed") state = "compensationFailed"
    else if (event.type === "effect.refused" && !atGate(event)) state = earlier
  }
  return state
}
