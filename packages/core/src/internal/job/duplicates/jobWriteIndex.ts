/**
 * A job's part in the index of writes (`log/duplicates/writeIndex.ts`). `JobWriteIndex` owns the marks that its next tick will carry,
 * and the calls for which it stores heartbeats.
 *
 * A call has one row for each hash under which others may look for it. The row is `troubled` while it may be unknown
 * whether the write has happened.
 *
 * The `op` of a mark is `start` (adds a row), `troubled` or `done` (sets the state of a call's rows), `forget` (removes
 * them), or `undo` (an undo of the write has begun).
 */
import * as Effect from "effect/Effect"
import type { Log, LogError } from "../../../Log.ts"
import { sha256 } from "../../data/digest.ts"
import type { WriteIndexHost } from "../../engine/job/state/jobHost.ts"
import { claimsRowId } from "../../log/duplicates/claimRecords.ts"
import type { Tick } from "../../log/encode.ts"
import { storeOf } from "../../log/store.ts"
import type { WriteIndexMark, WriteIndex } from "../../log/duplicates/writeIndex.ts"
import { type CallSpec, idempotencyKeyOf } from "../../plan/node.ts"
import { dayMillis } from "../../duplicates/matches.ts"
import type { WriteSource } from "../../duplicates/situation.ts"
import type { PendingCall } from "../../duplicates/sameness.ts"
import { mayBlockDuplicates, canonicalParamsOf } from "../../duplicates/writes.ts"
import { mayBeInEffect } from "../../run/effects.ts"
import type { CallFacts } from "../../run/facts.ts"
import { callId, shortHash } from "../../run/unsettledWrites.ts"
import type { Run } from "../../run/runState.ts"
import { isUnrelatedRow, readOtherSession } from "./otherSessions.ts"
import { RequestBarrier } from "../replay/requestBarrier.ts"
import * as ContractRules from "../../data/contractRules.ts"

const hashOf = (...texts: ReadonlyArray<string>): string => sha256(JSON.stringify(texts)).slice(0, 32)

/** The thing that a write changes. */
export interface Target {
  readonly tool: string
  readonly resource: string | undefined
  readonly identity: string | undefined
  /** Present if the write can be undone. */
  readonly params: string | undefined
}

/** The hashes by which a late undo finds the later writes that it could remove. */
export const hashesOfTarget = ({ identity, params, resource, tool }: Target): ReadonlyArray<string> => [
  ...(resource === undefined ? [] : [hashOf("resource", resource)]),
  ...(identity === undefined ? [] : [hashOf("identity", tool, identity)]),
  ...((resource ?? identity) === undefined && params !== undefined ? [hashOf("params", tool, params)] : [])
]

/** Names the write behind an idempotency key. Drops the ordinals at the end of the key, so that all effects of one call get the same id. */
const changeIdOf = (key: string): string => shortHash(key.replace(/(?:#\d+(?:\.\d+)?)+$/, ""))

/** Says for whom a session acts. */
export interface SessionOwners {
  readonly user: string | undefined
  readonly jobOwner: string | undefined
  /** The first session of a chat with background calls, or the owner of a named conversation. */
  readonly conversation: string | undefined
  readonly isTurn: boolean
}

export class JobWriteIndex implements WriteIndexHost {
  readonly user: string | undefined
  readonly conversation: string | undefined
  /** Whether the session is a stored turn of a named conversation. */
  readonly isTurn: boolean
  readonly jobOwner: string | undefined
  hasStartedWrite = false
  private readonly log: Log
  private readonly session: string
  private readonly index: WriteIndex<LogError> | undefined
  private readonly lookupBarrier = new RequestBarrier()
  private pendingMarks: Array<WriteIndexMark> = []
  private readonly runningCallIds = new Set<string>()
  private stopHeartbeat: (() => void) | undefined

  constructor(log: Log, session: string, { conversation, isTurn, jobOwner, user }: SessionOwners) {
    this.jobOwner = jobOwner
    this.isTurn = isTurn
    this.log = log
    this.session = session
    this.user = user
    this.conversation = conversation
    this.index = storeOf(log).writes
  }

  /** The hash under which the chats or jobs of one owner, or the sessions of one chat, find each other's calls of a tool. */
  private hashesOfUserOrChat(tool: string): ReadonlyArray<string> {
    if (this.user !== undefined) return [hashOf("user", tool, this.user)]
    if (this.conversation !== undefined) return [hashOf("conversation", tool, this.conversation)]
    return this.jobOwner === undefined ? [] : [hashOf("owner", tool, this.jobOwner)]
  }

  onCallStarted({ opening }: Run, { spec }: CallFacts, identity: string | undefined): void {
    if (this.index === undefined) return
    const { contract, node, terms, tool } = spec
    const call = callId(this.session, opening.place, spec.index)
    const canUndo = ContractRules.canUndo(contract) && !node.inline && contract.composite !== true
    const target = {
      tool: tool.name,
      resource: terms.resource,
      identity,
      params: canUndo ? canonicalParamsOf(spec) : undefined
    }
    const hashes = [...hashesOfTarget(target), ...this.hashesOfUserOrChat(tool.name)]
    const change = canUndo ? { change: changeIdOf(idempotencyKeyOf(opening, spec, 0)) } : {}
    // a call that nobody looks up still gets one row, under the empty hash
    for (const hash of hashes.length === 0 ? [""] : hashes)
      this.pendingMarks.push({ op: "start", call, hash, ...change })
    this.hasStartedWrite = true
    this.runningCallIds.add(call)
    this.stopHeartbeat ??= this.index.life?.show(this.session)
  }

  onCallOver(run: Run, facts: CallFacts): void {
    if (this.index === undefined) return
    const { contract, index, terms } = facts.spec
    const call = callId(this.session, run.opening.place, index)
    const mustKeepRow =
      facts.effects.some(mayBeInEffect) && (terms.resource !== undefined || ContractRules.canUndo(contract))
    if (mayBlockDuplicates(facts)) this.pendingMarks.push({ op: "troubled", call })
    else this.pendingMarks.push({ op: mustKeepRow ? "done" : "forget", call })
    this.removeRunningCall(run, index)
  }

  /**
   * Lets later turns find a call that succeeded with an identity or a given key, or that was judged as a duplicate. It
   * gets rows of its own, under its id with the suffix ` kept`.
   */
  keepForLaterTurns({ opening }: Run, { end, spec }: CallFacts, identity: string | undefined): void {
    if (this.index === undefined) return
    const isRepeat = (spec.repeat ?? opening.repeats?.[spec.index]) !== undefined
    const hasSucceeded = end?._tag === "success"
    const hashes = [
      ...(isRepeat || (hasSucceeded && identity !== undefined)
        ? [this.hashOfFinishedCall(spec.tool.name, identity)]
        : []),
      ...(hasSucceeded ? this.hashesOfIdempotencyKey(spec, identity) : [])
    ]
    if (hashes.length === 0) return
    const call = `${callId(this.session, opening.place, spec.index)} kept`
    this.pendingMarks.push(...hashes.map((hash) => ({ op: "start", call, hash }) as const), { op: "done", call })
  }

  /** The hash under which a call finds itself when a framework sends it again, as with a second copy of its approval. */
  private hashesOfIdempotencyKey(
    { idempotencyKey, tool }: CallSpec,
    identity: string | undefined
  ): ReadonlyArray<string> {
    return identity !== undefined || idempotencyKey === undefined
      ? []
      : [hashOf("sent", tool.name, this.user!, idempotencyKey)]
  }

  /** The hash under which later turns find a finished call of this tool and user. */
  private hashOfFinishedCall(tool: string, identity = ""): string {
    return hashOf("kept", tool, this.user!, identity)
  }

  onCallSuspended(run: Run, { openQuestions, spec: { index } }: CallFacts): void {
    const call = callId(this.session, run.opening.place, index)
    // remove the row of a call that waits for a person: its framework sends the call again in a later turn, which the row would block
    if (this.isTurn && this.runningCallIds.has(call) && openQuestions.length > 0)
      this.pendingMarks.push({ op: "forget", call })
    this.removeRunningCall(run, index)
  }

  private removeRunningCall({ opening }: Run, call: number): void {
    this.runningCallIds.delete(callId(this.session, opening.place, call))
    if (this.runningCallIds.size > 0) return
    this.stopHeartbeat?.()
    this.stopHeartbeat = undefined
  }

  onUndoStarted(key: string): void {
    if (this.index !== undefined) this.pendingMarks.push({ op: "undo", change: changeIdOf(key) })
  }

  indexUnderHash(hash: string): void {
    this.pendingMarks.push({ op: "start", call: "memo", hash }, { op: "done", call: "memo" })
  }

  markMayHaveClaims(): void {
    if (this.index === undefined) return
    this.pendingMarks.push({ op: "start", call: claimsRowId, hash: "" }, { op: "done", call: claimsRowId })
  }

  /** Removes the pending marks, and returns them with `extraMarks` as a field for the next tick. */
  takeTickField(extraMarks: ReadonlyArray<WriteIndexMark>): Pick<Tick, "marks"> | undefined {
    const { pendingMarks: marks } = this
    marks.push(...extraMarks)
    if (marks.length === 0) return undefined
    this.pendingMarks = []
    return { marks }
  }

  mayBeBlockedByOtherSession({ identity }: PendingCall): boolean {
    return this.index !== undefined && (identity ?? this.user ?? this.conversation ?? this.jobOwner) !== undefined
  }

  /**
   * Reads the other sessions whose writes could block `subject`, the call that is about to start. With `alike`, skips
   * the rows that the cache knows to be unrelated to it.
   */
  readOtherSessions(
    subject: PendingCall,
    now: number,
    which: "alike" | "all"
  ): Effect.Effect<ReadonlyArray<WriteSource>, LogError> {
    const { identity } = subject
    const { tool } = subject.spec
    const { jobOwner, log } = this
    const skipsUnrelated = which === "alike"
    const identityHashes = hashesOfTarget({ tool: tool.name, identity, resource: undefined, params: undefined })
    const finishedRowsFilter = this.isTurn
      ? {
          hashes: [
            this.hashOfFinishedCall(tool.name, identity),
            ...this.hashesOfIdempotencyKey(subject.spec, identity)
          ],
          since: identity === undefined ? now - dayMillis : 0
        }
      : undefined
    const findRows = this.index!.open(
      [...identityHashes, ...this.hashesOfUserOrChat(tool.name)],
      this.session,
      finishedRowsFilter
    )
    // let the lookups of a turn end together, so that one commit stores the starts of all its writes
    return Effect.flatMap(this.isTurn ? this.lookupBarrier.join(findRows) : findRows, (rows) => {
      const relevantRows = skipsUnrelated ? rows.filter((row) => !isUnrelatedRow(log, row, subject)) : rows
      const bySession = Map.groupBy(relevantRows, ({ session }) => session)
      const isEarlierRequest = (identity ?? this.user ?? this.conversation) === undefined
      return Effect.forEach(bySession, ([session, rows]) =>
        Effect.map(readOtherSession({ jobOwner, log, now }, session, rows), (source) => ({
          ...source,
          isEarlierRequest
        }))
      )
    })
  }
}
