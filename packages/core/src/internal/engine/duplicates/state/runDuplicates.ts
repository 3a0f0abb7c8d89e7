import type * as Latch from "effect/Latch"
import type { CallFacts } from "../../../run/facts.ts"

/** Keeps equal calls from running while `call` does. `equalCallLocks.ts` has the rules. */
export interface LockOnEqualCalls<Live> {
  readonly live: Live
  readonly call: CallFacts
  /** Opens when the call has ended or paused. */
  changed?: Latch.Latch | undefined
  readonly remove: () => void
}

/** The facts that the rules against duplicates keep about the calls of one run, beyond the log. */
export class RunDuplicates<Live> {
  readonly locks = new Map<CallFacts, LockOnEqualCalls<Live>>()
  /** The calls that wait for the lock of an equal call. */
  readonly waitingForLock = new Set<CallFacts>()
  /** The calls that were refused beside an unread write. Their run learns of that only in the next tick. */
  readonly refusedBesideUnread = new Set<CallFacts>()
}
