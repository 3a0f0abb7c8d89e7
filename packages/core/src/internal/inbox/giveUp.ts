/**
 * Ends an unfinished job, for the person who closes its inbox entry. That appends one last tick (an atomic append) to its log.
 *
 * - **One tick, as the only writer.** A process that continues the job meanwhile either stores a tick first, or finds the job given up.
 * - **Read before open.** Opening a session takes it from the process that runs it.
 * - **The log says who has won.** Such a process may take the session over after our tick was stored, and so fail our flush.
 */
import * as Effect from "effect/Effect"
import type { Json } from "effect/Schema"
import type { InboxClosing, InboxEntry } from "../../Format.ts"
import { InboxError, UnknownEntry } from "../../InboxError.ts"
import type { Log, LogError } from "../../Log.ts"
import { encodeRunEvents, type RunEvents, type Tick } from "../log/encode.ts"
import { givenUpFormat } from "../log/format.ts"
import { readParents, tellParents } from "../job/signals/parents.ts"
import { stopChildJobs } from "../job/stopJob.ts"
import { findGivenUpEntry } from "../log/inbox/givenUp.ts"
import { releaseSession } from "../log/store.ts"
import { openScopeRowId } from "../log/duplicates/writeIndex.ts"
import type { PendingWrite } from "./pendingWrites.ts"
import { jobAbandonedReason, type Unfinished, unfinishedIdPrefix } from "./unfinished.ts"

class JobContinued extends UnknownEntry {
  override get message(): string {
    return `entry ${this.id} is gone, because its job has continued or was deleted: nothing was changed. If the job stops again, the inbox lists it again`
  }
}

const jobContinuedError = (id: string): InboxError => new InboxError({ reason: new JobContinued({ id }) })

/** Says why the entry of an unfinished job is unknown. */
export const explainMissingJobEntry = (error: InboxError | LogError): InboxError | LogError =>
  error.reason._tag === "UnknownEntry" && new RegExp(`^${unfinishedIdPrefix}`).test(error.reason.id)
    ? jobContinuedError(error.reason.id)
    : error

/**
 * The base order for writes that a crash has cut off, which have stored none. They began last, so they are undone
 * first.
 */
const cutOffWriteOrder = 2 ** 40

/** Stores a write as one whose undo has failed, which every worker knows how to repeat. */
const encodeUndoRequest = (
  { call, effect, storedRun: { run } }: PendingWrite,
  position: number
): ReadonlyArray<RunEvents> => {
  const node = call.spec.index
  // The log may have this write only under a calling tool, or not at all. The event `undoingOrphan` then adds it to this
  // call first.
  const isStored = call.history.ownEffects.some(({ order }) => order === effect.order)
  const order = effect.order >= 0 ? effect.order : cutOffWriteOrder + position
  const failedUndo = encodeRunEvents(run, [
    { type: "effect", node, attempt: call.attempts, order, state: "compensationFailed", error: jobAbandonedReason }
  ])
  return isStored
    ? [failedUndo]
    : [encodeRunEvents(run, [{ type: "undoingOrphan", node, effect: { ...effect, order } }]), failedUndo]
}

const makeClosingTick = (entry: InboxEntry, { lastTick, pendingWrites }: Unfinished, closed: InboxClosing): Tick => {
  const { canRetry: _, why: _why, ...rest } = entry
  return {
    seq: lastTick.seq + 1,
    // Reuse the time of the last tick, so that a late undo sees every write that has begun since the job stopped.
    time: lastTick.time,
    age: lastTick.age,
    parts: closed.as === "kept" ? [] : pendingWrites.flatMap(encodeUndoRequest),
    // removes the row by which the index of writes knows that this job has an open scope
    marks: [{ op: "forget", call: openScopeRowId }],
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
  const tick = makeClosingTick(entry, job, closed)
  const storedTicks = yield* log.read(session)
  if (findGivenUpEntry(storedTicks) !== undefined) return false
  const hasJobContinued = storedTicks.length !== tick.seq
  if (hasJobContinued) return yield* jobContinuedError(id)
  const openedSession = yield* log.open(session)
  if (openedSession.ticks.length === tick.seq)
    openedSession.append({ ...tick, format: givenUpFormat } as unknown as Json)
  const flushAndRelease = Effect.andThen(openedSession.flush, releaseSession(log, session))
  yield* Effect.catchReason(flushAndRelease, "LogError", "Replaced", () => Effect.void)
  const storedClosing = findGivenUpEntry(yield* log.read(session))?.closed
  if (storedClosing === undefined) return yield* jobContinuedError(id)
  yield* stopChildJobs(log, storedTicks as unknown as ReadonlyArray<Tick>)
  yield* tellParents(log, session, yield* readParents(log, session), "givenUp")
  return storedClosing.at === closed.at && storedClosing.as === closed.as
})
