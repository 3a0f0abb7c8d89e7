/**
 * Ends an unfinished job, for the person who closes its entry.
 *
 * - **One tick, as its owner.** A late run either stores a tick first, or finds the job given up.
 * - **Read before open.** Opening a session takes it from the process that runs it.
 * - **The log says who has won.** A late run may take the session over after our tick was stored, and so fail our flush.
 */
import * as Effect from "effect/Effect"
import type { Json } from "effect/Schema"
import type { InboxClosing, InboxEntry } from "../../Format.ts"
import { InboxError, UnknownEntry } from "../../InboxError.ts"
import type { Log, LogError } from "../../Log.ts"
import { encodePart, type Part, type Tick } from "../log/encode.ts"
import { givenUpFormat } from "../log/format.ts"
import { givenUpIn } from "../log/inbox/givenUp.ts"
import { release } from "../log/capabilities.ts"
import { openScopeMark } from "../log/duplicates/writeIndex.ts"
import type { Stake } from "./stakes.ts"
import { nobodyContinued, type Unfinished, unfinishedIdPrefix } from "./unfinished.ts"

class JobContinued extends UnknownEntry {
  override get message(): string {
    return `entry ${this.id} is gone, because its job has continued or was deleted: nothing was changed. If the job stops again, the inbox lists it again`
  }
}

const lostRace = (id: string): InboxError => new InboxError({ reason: new JobContinued({ id }) })

/** Says why the entry of an unfinished job is unknown. */
export const explainLostRace = (error: InboxError | LogError): InboxError | LogError =>
  error.reason._tag === "UnknownEntry" && new RegExp(`^${unfinishedIdPrefix}`).test(error.reason.id)
    ? lostRace(error.reason.id)
    : error

/** A write that was cut off has stored no effect. It began last, so it is undone first. */
const lastOrder = 2 ** 40

/** Stores a write as one whose undo has failed, which every worker knows how to repeat. */
const requestUndo = ({ call, effect, of: { run } }: Stake, number: number): ReadonlyArray<Part> => {
  const node = call.spec.index
  // after a handover, only its caller may have stored the effect
  const isStored = call.history.own.some(({ order }) => order === effect.order)
  const order = effect.order >= 0 ? effect.order : lastOrder + number
  const failed = encodePart(run, [
    { type: "effect", node, attempt: call.attempts, order, state: "compensationFailed", error: nobodyContinued }
  ])
  return isStored
    ? [failed]
    : [encodePart(run, [{ type: "undoingOrphan", node, effect: { ...effect, order } }]), failed]
}

const closingTick = (entry: InboxEntry, { last, stakes }: Unfinished, closed: InboxClosing): Tick => {
  const { canRetry: _, why: _why, ...rest } = entry
  return {
    seq: last.seq + 1,
    // a late undo must see every write that has begun since the job stopped
    time: last.time,
    age: last.age,
    parts: closed.as === "kept" ? [] : stakes.flatMap(requestUndo),
    marks: [{ op: "forget", call: openScopeMark }],
    end: "interrupted",
    givenUp: { ...rest, owner: "nobody", closed }
  }
}

/** Returns `false` if somebody else has given the job up, and fails if it has continued. The caller keeps other closings out. */
export const giveUp = Effect.fnUntraced(function* (
  log: Log,
  entry: InboxEntry,
  job: Unfinished,
  closed: InboxClosing
): Effect.fn.Return<boolean, InboxError | LogError> {
  const { id, session } = entry
  const tick = closingTick(entry, job, closed)
  const before = yield* log.read(session)
  if (givenUpIn(before) !== undefined) return false
  if (before.length !== tick.seq) return yield* lostRace(id)
  const opened = yield* log.open(session)
  if (opened.ticks.length === tick.seq) opened.append({ ...tick, format: givenUpFormat } as unknown as Json)
  const handedBack = Effect.andThen(opened.flush, release(log, session))
  yield* Effect.catchReason(handedBack, "LogError", "Replaced", () => Effect.void)
  const stored = givenUpIn(yield* log.read(session))?.closed
  if (stored === undefined) return yield* lostRace(id)
  return stored.at === closed.at && stored.as === closed.as
})
