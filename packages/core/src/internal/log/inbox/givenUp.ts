/** A job whose entry a person has closed (`inbox/giveUp.ts`). No tick follows that closing. */
import type { InboxEntry } from "../../../Format.ts"
import type { Tick } from "../encode.ts"

/** The closed entry, if the job with these ticks was given up. */
export const givenUpIn = (ticks: ReadonlyArray<unknown>): InboxEntry | undefined =>
  (Object(ticks.at(-1)) as Tick).givenUp
