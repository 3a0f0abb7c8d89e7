/**
 * A **trace** is what a journal says about time: one lane per call, with everything that happened in it. The pictures are
 * drawn from it.
 *
 * @category Read results
 * @since 0.1.0
 */
import { Sessions } from "./internal/sessions.ts"
import type { Event, Trace } from "./internal/types.ts"

export type * from "./internal/types.ts"

/**
 * Makes one trace for each session in a journal, in the order in which the sessions began.
 *
 * @category Constructors
 * @since 0.1.0
 */
export const make = (events: Iterable<Event>): ReadonlyArray<Trace> => {
  const sessions = new Sessions()
  for (const event of events) sessions.add(event)
  return sessions.traces()
}
