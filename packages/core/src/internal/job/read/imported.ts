/**
 * A snapshot does not say which values of a result are secret, and a reader has no tools to ask. So
 * readers see no result that `toolscope sessions import` has stored without `shown`. The import cannot store that mask
 * itself, because a model would read it in place of the result.
 */
import type { Json } from "effect/Schema"
import type { SavedEnd, Tick } from "../../log/encode.ts"
import { asTicks } from "../../log/ticks.ts"

/** An imported run keeps its idempotency keys, so only its session has an empty salt. */
export const isImported = (ticks: ReadonlyArray<Tick>): boolean => ticks[0]?.salt === ""

const maskEvent = (event: Json): Json => {
  const { end } = event as { readonly end?: SavedEnd }
  return end?.end === "success" ? ({ ...(event as object), end: { shown: "<redacted>", ...end } } as Json) : event
}

export const maskImportedResults = (stored: ReadonlyArray<Json>): ReadonlyArray<Json | Tick> => {
  const ticks = asTicks(stored)
  if (!isImported(ticks)) return ticks
  const firstOwnTick = ticks.findIndex(({ isResumed }) => isResumed === true)
  return ticks.map((tick, i) =>
    firstOwnTick !== -1 && i >= firstOwnTick
      ? tick
      : { ...tick, parts: tick.parts.map((runEvents) => ({ ...runEvents, events: runEvents.events.map(maskEvent) })) }
  )
}
