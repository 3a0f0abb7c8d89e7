/**
 * Closes the doubts of payments from the vendor's ledger, because a `Program` waits for that.
 */
import { Inbox } from "@toolscope/core"
import { PostgresLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { listInbox } from "../../../durable/test/chaos/inbox.ts"
import { accountOf } from "../../../durable/test/chaos/payment.ts"
import type { Vendor } from "../../../durable/test/chaos/vendor.ts"

/** Runs until it is interrupted. A frozen runner may still charge, so an order counts as unpaid only after `landsWithinMillis`. */
export const attendInbox = (database: string, vendor: Vendor, landsWithinMillis: number): Effect.Effect<unknown> =>
  Effect.gen(function* () {
    const log = yield* PostgresLog.make(database)
    for (const { at, id, kind, owner, params, tool } of yield* listInbox(log)) {
      const { order } = Object(params)
      if (kind !== "doubt" || tool !== "pay" || owner !== "person" || order === undefined) continue
      const isCharged = vendor.ledger.get(accountOf(order))?.some(({ op }) => op === "act") === true
      if (isCharged || Date.now() - at > landsWithinMillis)
        yield* Effect.ignore(
          isCharged ? Inbox.close(log, id, "happened", { result: null }) : Inbox.close(log, id, "notHappened")
        )
    }
  }).pipe(
    Effect.scoped,
    // the database may be restarting
    Effect.ignore,
    Effect.repeat(Schedule.spaced("2 seconds"))
  )
