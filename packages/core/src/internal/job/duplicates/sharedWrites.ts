/**
 * A write is shared when a call under `once` shares the result of an earlier write, the **lender**, that a person may
 * yet remove: that write only stayed because the final call of its atomic scope may have happened. `SharedWrites` owns the
 * shared writes of one session, and confirms them before that session's own final call, which the log then records as the heir
 * of the write.
 *
 * - **One sees the other.** The final call records itself as an heir, and then looks for a closing. A closing claims its entry,
 *   and then looks for heirs (`inbox/decisions.ts`). So they never both succeed.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type { Log, LogError } from "../../../Log.ts"
import { readClaimRecords } from "../../log/duplicates/claimRecords.ts"
import type { RunEvents } from "../../log/encode.ts"
import { type Heir, readRecords, writeRecord } from "../../log/inbox/records.ts"
import { eventsOf } from "../../log/inbox/signs.ts"
import { isAtOrInside } from "../../plan/node.ts"
import type { Lender } from "../../plan/duplicateDecision.ts"
import { callId, shortHash } from "../../run/unsettledWrites.ts"
import { listActiveClaims, judgeActiveClaims } from "./claims.ts"
import { withoutRound } from "../../data/rounds.ts"

export interface SharedWrite extends Lender {
  readonly mailbox: string
  /** The run whose call has shared the write. */
  readonly place: string
}

const confirmSharedWrite = Effect.fnUntraced(function* (
  log: Log,
  sharedWrite: SharedWrite,
  heir: Heir
): Effect.fn.Return<boolean, LogError> {
  const { call, mailbox, session } = sharedWrite
  yield* writeRecord(log, session, ["heir", call, shortHash(heir.session, heir.salt, heir.place)], heir)
  while ((yield* readRecords(log, session)).isClosing(yield* Clock.currentTimeMillis)) yield* Effect.sleep(100)
  const records = yield* readClaimRecords(log, mailbox)
  const { activeClaims } = yield* judgeActiveClaims(log, records)
  const lender = activeClaims.find(({ claim }) => callId(claim.session, claim.place, claim.index) === call)
  if (lender?.state !== "happened") return false
  // the round of the lender has ended, and a closing looks for its heirs there
  if (lender.claim.session !== session && withoutRound(session) === session)
    return yield* confirmSharedWrite(log, { ...sharedWrite, session: lender.claim.session }, heir)
  // a deleted session has lost the result of its write, but the write still counts unless a part of it was removed
  const endOfDeletedSession = records.ends.get(
    listActiveClaims(records).find(({ claim }) => callId(claim.session, claim.place, claim.index) === call)!.number
  )
  return endOfDeletedSession === undefined
    ? lender.evidence?.result !== undefined
    : endOfDeletedSession.isPartial !== true
})

export class SharedWrites {
  readonly all: Array<SharedWrite> = []

  constructor(ticks: ReadonlyArray<{ readonly parts: ReadonlyArray<RunEvents> }>) {
    for (const { parts } of ticks) this.add(parts)
  }

  add(eventsByRun: ReadonlyArray<RunEvents>): void {
    for (const runEvents of eventsByRun)
      for (const event of eventsOf(runEvents)) {
        const once = event.type === "repeat" ? event.repeat.once : undefined
        if (once?.lender !== undefined) this.all.push({ ...once.lender, mailbox: once.mailbox, place: runEvents.run })
      }
  }

  /** Finds out whether all sharedWrites in the runs at these places still stand. Absent if they have none. */
  confirm(log: Log, places: ReadonlyArray<string>, heir: Heir): Effect.Effect<boolean, LogError> | undefined {
    const sharedInRuns = this.all.filter((shared) => places.some((place) => isAtOrInside(shared.place, place)))
    if (sharedInRuns.length === 0) return undefined
    const answers = Effect.forEach(sharedInRuns, (shared) => confirmSharedWrite(log, shared, heir))
    return Effect.map(answers, (confirmations) => confirmations.every(Boolean))
  }
}
