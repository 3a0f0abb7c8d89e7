/**
 * Recognises a job that was given up: a person has closed its inbox entry (`inbox/giveUp.ts`). That closing is always
 * its last tick.
 */
import type { InboxEntry } from "../../../Format.ts"
import type { Tick } from "../encode.ts"

/** The closed entry, if the job with these ticks was given up. */
export const findGivenUpEntry = (ticks: ReadonlyArray<unknown>): InboxEntry | undefined =>
  (Object(ticks.at(-1)) as Tick).givenUp
