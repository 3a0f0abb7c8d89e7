/**
 * Keeps the ticks that have been appended until a commit stores them.
 *
 * Say fifty jobs each append a tick, and one of them flushes before it calls a tool. One statement (`tickInsert.ts`)
 * then stores all fifty. A timer stores the ticks that nobody flushes. A flush also confirms that its process still
 * owns the session, so that a replaced process calls no tool.
 *
 * A flush may bring *follow-ups*: other writes that must come after its ticks, such as the events of a chat. On
 * SQLite, they share the commit of those ticks.
 */
import { type AppendHint, type FollowUp, FollowUps } from "@toolscope/core/internal/shared/store"
import { LogError, Replaced } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { PreventSchedulerYield } from "effect/Scheduler"
import type { SqlError } from "effect/sql/SqlError"
import { isEmbeddedSqlite } from "./drivers.ts"
import { isTransient, retryTransient, toLogError } from "./failure.ts"
import { type FlushTimer, makeFlushTimer } from "./flushTimer.ts"
import { flushAfterYield, makeGroupCommit } from "./groupCommit.ts"
import { makeOwnerCheck } from "./ownerCheck.ts"
import { makeCommitLock } from "./commitLock.ts"
import { TickWatchers } from "./tickWatchers.ts"
import type { LogSetup } from "./logSetup.ts"
import { type Connect, makeStoreTicks, type Owner, type PendingTick } from "./tickInsert.ts"

/** How long a check of the owner's token stays valid. This is far shorter than any useful lease. */
const tokenCheckValidMillis = 250

/** How long a tick waits if nobody flushes it. */
const flushDelayMillis = 10

/** The same for an unhurried tick. Most models and reads answer within this time, and their chat then flushes. */
const unhurriedFlushDelayMillis = 1_000

export interface TickQueue {
  /** Adds a tick, which a flush or a timer will store. */
  readonly append: (tick: PendingTick, hint: AppendHint | undefined) => void
  /** Stores the owner's ticks, and fails if another process has taken its session over. */
  readonly flushOwner: (owner: Owner) => Effect.Effect<void, SqlError | LogError>
  /** Learns of each tick that has been stored. */
  readonly tickWatchers: TickWatchers
}

export const makeTickQueue = (setup: LogSetup): TickQueue => {
  const { sql, usesPostgres } = setup
  const storeTicks = makeStoreTicks(setup)
  const runExclusively = makeCommitLock()
  let pendingTicks: Array<PendingTick> = []
  const tickWatchers = new TickWatchers()
  const groupCommit = makeGroupCommit()
  const isOwner = makeOwnerCheck(sql)

  const commit = (rows: ReadonlyArray<PendingTick>) =>
    usesPostgres ? storeTicks(rows) : groupCommit.measureCommit(rows, storeTicks(rows))

  /** Stores the waiting ticks, or only those of one owner. If that fails, they keep waiting for the next flush. */
  const storePendingTicks = (onlyOwner?: Owner, commitRows = commit) =>
    Effect.suspend(() => {
      const rows = onlyOwner === undefined ? pendingTicks : pendingTicks.filter(({ owner }) => owner === onlyOwner)
      if (rows.length === 0) return Effect.void
      pendingTicks = onlyOwner === undefined ? [] : pendingTicks.filter(({ owner }) => owner !== onlyOwner)
      const recordCommitResult = (isStored: boolean): void => {
        if (!isStored) pendingTicks = [...rows, ...pendingTicks]
        for (const { owner } of isStored ? rows : []) {
          owner.storedCount++
          tickWatchers.onStored(owner.session)
        }
        // a timer with nothing left to store would keep the process from exiting
        if (pendingTicks.length === 0) unhurriedFlushTimer.cancel()
      }
      return Effect.uninterruptible(
        Effect.onExit(commitRows(rows), ({ _tag }) => Effect.sync(() => recordCommitResult(_tag === "Success")))
      )
    })

  const flushAll = runExclusively(storePendingTicks())

  const flushTogether = (owner: Owner) =>
    Effect.suspend(() => {
      // Flush only while ticks that this owner has appended until now are unstored. If another session's commit has
      // included them, the ticks that wait by then belong to the next group.
      const { appendedCount } = owner
      const flushOwnTicks = runExclusively(storePendingTicks(), () => owner.storedCount < appendedCount)
      if (usesPostgres) return flushOwnTicks
      return pendingTicks.length > 0 && groupCommit.isWorthYielding(owner) ? flushAfterYield(flushOwnTicks) : flushAll
    })

  /** Stores only this owner's ticks, after the database has refused the commit of the whole group. */
  const flushAlone = (owner: Owner) =>
    Effect.tapError(retryTransient(runExclusively(storePendingTicks(owner))), (error) =>
      Effect.sync(() => {
        const refusal = toLogError(error)
        // Drop the ticks only if the database is full. After any other error, a later flush may still store them.
        if (refusal.reason._tag !== "Full") return
        owner.diskFullError = refusal
        pendingTicks = pendingTicks.filter((row) => row.owner !== owner)
      })
    )

  const flushTimer: FlushTimer = makeFlushTimer(flushDelayMillis, flushAll)
  const unhurriedFlushTimer: FlushTimer = makeFlushTimer(unhurriedFlushDelayMillis, flushAll)

  const append: TickQueue["append"] = (tick, hint) => {
    pendingTicks.push(tick)
    tick.owner.appendedCount++
    if (hint === "unhurried") unhurriedFlushTimer.start()
    else flushTimer.start()
  }

  /** `sql.reserve` would wait for the transaction around it, which has SQLite's only connection. */
  const connectionOfTransaction: Connect = Effect.map(
    Effect.serviceOption(sql.transactionService),
    (transaction) => Option.getOrThrow(transaction)[0]
  )

  /** The insert of the owner's ticks shows whether it was replaced. If so, its follow-ups are left out. */
  const commitWithFollowUps = (owner: Owner, followUps: ReadonlyArray<FollowUp>, rows: ReadonlyArray<PendingTick>) => {
    const writeAll = Effect.andThen(storeTicks(rows, connectionOfTransaction), () =>
      Effect.forEach(owner.isReplaced ? [] : followUps, ({ write }) => write)
    )
    // Do not yield inside the transaction: a tool with its own connection to this file would find it locked.
    const transaction = Effect.provideService(sql.withTransaction(writeAll), PreventSchedulerYield, true)
    const reportResults = (results: ReadonlyArray<unknown>) =>
      results.forEach((result, i) => followUps[i]!.onCommitted(result))
    return groupCommit.measureCommit(rows, Effect.map(transaction, reportResults))
  }

  /**
   * Tries to store the waiting ticks and the follow-ups of this flush in one commit. After any failure the ticks keep
   * waiting, and the ordinary flush then stores them or reports the error.
   */
  const tryFlushWithFollowUps = (owner: Owner) =>
    Effect.flatMap(FollowUps, (followUps) => {
      if (followUps.length === 0) return Effect.void
      const hasPendingTicks = () => pendingTicks.some((row) => row.owner === owner)
      const storeAll = storePendingTicks(undefined, (rows) => commitWithFollowUps(owner, followUps, rows))
      return runExclusively(Effect.ignoreCause(storeAll), hasPendingTicks)
    })

  const flushOwner = (owner: Owner) => {
    const flushTicks = Effect.catchIf(
      retryTransient(flushTogether(owner)),
      (error) => !isTransient(error),
      () => flushAlone(owner)
    )
    const flush = Effect.andThen(flushTicks, confirmOwnership(owner))
    return isEmbeddedSqlite(sql) ? Effect.andThen(tryFlushWithFollowUps(owner), flush) : flush
  }

  /** Fails if the owner was replaced. Each retry doubles how long a check stays valid, so the loop ends even with a slow database. */
  const confirmOwnership = (
    owner: Owner,
    validMillis = tokenCheckValidMillis
  ): Effect.Effect<void, SqlError | LogError> =>
    Effect.suspend(() => {
      const { session, token } = owner
      if (owner.isReplaced) return Effect.fail(new LogError({ reason: new Replaced({ session }) }))
      if (owner.diskFullError !== undefined) return Effect.fail(owner.diskFullError)
      const now = performance.now()
      if (now - owner.tokenCheckedAt <= validMillis) return Effect.void
      return Effect.flatMap(isOwner(session, token), (isStillOwner) => {
        owner.isReplaced ||= !isStillOwner
        owner.tokenCheckedAt = now
        return confirmOwnership(owner, 2 * validMillis)
      })
    })

  return { append, flushOwner, tickWatchers }
}
