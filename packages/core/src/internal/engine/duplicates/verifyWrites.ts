/**
 * Lets a model verify a write that may have happened with a read from its contract's `checkWith`, and then repeat the
 * write once. `duplicates/verificationReads.ts` has the rules.
 *
 * A write lands at most `landsWithinMillis` after it was sent. A read counts only if it began after that.
 * `context.watch.rootWatcher` is the conversation's duplicate blocker, and its `memory` holds the conversation's
 * writes.
 */
import * as Effect from "effect/Effect"
import type { Acting } from "../../../Contract.ts"
import type { LogError } from "../../../Log.ts"
import { writeRecord } from "../../log/inbox/records.ts"
import type { CallSpec } from "../../plan/node.ts"
import type { Doubt } from "../../plan/duplicateDecision.ts"
import {
  type VerificationRead,
  type VerificationReads,
  maxReadDelayMillis
} from "../../duplicates/verificationReads.ts"
import type { Match } from "../../duplicates/situation.ts"
import { landsWithinMillisOf } from "../../duplicates/writes.ts"
import type { CallFacts } from "../../run/facts.ts"
import { entryIdOfDoubt } from "../../run/unsettledWrites.ts"
import type { Engine } from "../state/liveRun.ts"
import type { RunContext } from "../state/runContext.ts"
import { type EarlierWrite, readLastSentAt } from "./quietSince.ts"

/** The conversation's invitations and reads. Absent unless this run makes a model's response, and blocks duplicates. */
export const findVerificationReads = ({ turn, watch }: RunContext): VerificationReads | undefined =>
  turn?.response === undefined || watch?.blocksDuplicates !== true
    ? undefined
    : watch.rootWatcher.memory.verificationReads

/** A read can verify only a write that this conversation has made directly, and whose outcome is unknown. */
const mayBeVerified = (context: RunContext, { doubt, outer: enclosingCall, source }: EarlierWrite): boolean => {
  const isOfThisConversation = source.memory === context.watch!.rootWatcher.memory
  const isInChildRun = enclosingCall !== undefined
  // Of the kinds of doubt, "doubt" is a write that may have happened, such as one without a response, and "unexplained"
  // is one whose error does not say whether it happened.
  const isOutcomeUnknown = doubt.kind === "doubt" || doubt.kind === "unexplained"
  return isOfThisConversation && !isInChildRun && isOutcomeUnknown
}

/**
 * Returns the read tools that can lift the block of all these writes. From now on, their calls count as verification
 * reads.
 */
export const inviteVerificationReads = (
  context: RunContext,
  engine: Engine,
  { contract }: CallSpec,
  earlierWrites: ReadonlyArray<EarlierWrite>
): ReadonlyArray<string> => {
  const verificationReads = findVerificationReads(context)
  const { checkWith: readTools = [] } = contract as Acting
  const landsWithinMillis = landsWithinMillisOf(contract, context.services)
  if (verificationReads === undefined || readTools.length === 0) return []
  if (!earlierWrites.every((earlier) => mayBeVerified(context, earlier))) return []
  for (const { doubt, write } of earlierWrites) verificationReads.invite({ doubt, write, readTools, landsWithinMillis })
  const wouldDelayReadTooLong = earlierWrites.some(
    ({ write }) => write.endedAt + landsWithinMillis - engine.instant().time > maxReadDelayMillis
  )
  return wouldDelayReadTooLong
    ? []
    : readTools.filter((readTool) => context.turn?.response?.offered?.has(readTool) ?? true)
}

export const isVerificationRead = (context: RunContext, call: CallFacts): boolean => {
  const verificationReads = findVerificationReads(context)
  if (verificationReads === undefined || verificationReads.isEmpty) return false
  const isUnstartedRead = call.attempts === 0 && call.spec.contract.effect === "none"
  if (!isUnstartedRead) return false
  return !verificationReads.hasBegun(call) && verificationReads.invitationsForTool(call.spec.tool.name).length > 0
}

/**
 * Delays a verification read until the writes that it verifies can no longer land. A write that would delay it for more
 * than `maxReadDelayMillis` is skipped: the read then begins too early for that write, and does not count for it.
 */
export const beginVerificationRead = Effect.fnUntraced(function* (
  context: RunContext,
  engine: Engine,
  call: CallFacts
): Effect.fn.Return<void> {
  const { memory } = context.watch!.rootWatcher
  const readTool = call.spec.tool.name
  const doubts: Array<Doubt> = []
  let landedAt = engine.instant().time
  for (const { landsWithinMillis, doubt, write } of memory.verificationReads.invitationsForTool(readTool)) {
    if (memory.doubtsOf(write).length === 0) continue
    // If the log fails, the read still runs, but does not count for this write.
    const lastSentAt = yield* Effect.orElseSucceed(
      readLastSentAt(context, engine, { doubt, source: { memory }, write }),
      () => Infinity
    )
    if (lastSentAt + landsWithinMillis - engine.instant().time > maxReadDelayMillis) continue
    doubts.push(doubt)
    landedAt = Math.max(landedAt, lastSentAt + landsWithinMillis)
  }
  if (landedAt > engine.instant().time) yield* Effect.sleep(landedAt - engine.instant().time)
  memory.verificationReads.recordStart(call, { ...context.turn!.response!, readTool, at: landedAt }, doubts)
})

export type VerifiedDoubts = ReadonlyArray<readonly [Doubt, VerificationRead]>

/**
 * Returns a function that lists the doubts that this call's model has verified. Call it at the moment of the decision,
 * because a sibling call may consume a verification read first.
 */
export const prepareVerifiedDoubts = Effect.fnUntraced(function* (
  context: RunContext,
  engine: Engine,
  { contract }: CallSpec,
  findMatches: () => ReadonlyArray<Match>
): Effect.fn.Return<() => VerifiedDoubts, LogError> {
  const verificationReads = findVerificationReads(context)
  if (verificationReads === undefined || verificationReads.isEmpty) return () => []
  const landedAtByDoubt = new Map<Doubt, number>()
  for (const match of findMatches().filter((earlier) => mayBeVerified(context, earlier))) {
    // Outside a job, use the end of the write. The read may have run without a log too, and then it could not have
    // waited for a later request that only the log shows.
    const lastSentAt = engine.job === undefined ? match.write.endedAt : yield* readLastSentAt(context, engine, match)
    landedAtByDoubt.set(match.doubt, lastSentAt + landsWithinMillisOf(contract, context.services))
  }
  return () =>
    [...landedAtByDoubt].flatMap(([doubt, landedAt]) => {
      const verificationRead = verificationReads.find(doubt, context.turn!.response!)
      return verificationRead !== undefined && verificationRead.at >= landedAt
        ? [[doubt, verificationRead] as const]
        : []
    })
})

/**
 * Records in the inbox that these writes were repeated after a verification read. Their entries stay open, because the
 * model may have misread, and whoever checks them must know of the duplicate.
 */
export const recordRepeatAfterRead = (engine: Engine, verifiedDoubts: VerifiedDoubts): Effect.Effect<void, LogError> =>
  Effect.forEach(
    verifiedDoubts,
    ([doubt, { readTool }]) =>
      engine.job === undefined || doubt.session === undefined
        ? Effect.void
        : writeRecord(engine.job.home.log, doubt.session, ["repeated", entryIdOfDoubt(doubt)], { read: readTool }),
    { discard: true }
  )
