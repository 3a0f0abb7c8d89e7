/** Reads the records of work that a service could not do. `inbox/stalls.ts` makes their entries. */
import { shortHash } from "../../run/unsettledWrites.ts"
import type { InboxRecords, Stall } from "./records.ts"

/** A stall, with the id of its entry. */
export interface ListedStall extends Stall {
  readonly id: string
}

export const listStalls = (session: string, records: InboxRecords): ReadonlyArray<ListedStall> =>
  records
    .listInOrder("stalled", "work")
    .map((stall, number) => ({ ...stall, id: shortHash(session, "stalled", number) }))
