/**
 * The interface of an index that finds writes across the sessions of a log. Unlike the index of the inbox it never lags,
 * because the tick that starts a write carries its **marks**: its changes to this index.
 * A row only says where to look: the ticks remain the truth.
 *
 * A call has one row for each *hash* under which other sessions may look for it, such as that of its resource. An *open
 * scope* is an atomic scope that may still undo its writes.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"

/**
 * `troubled`: it may be unknown whether the write has happened. `done`: the call has finished, and blocks nothing.
 * A late undo reads such rows to find a later write that it could remove, and a conversation to find its earlier calls.
 */
export type WriteState = "running" | "troubled" | "done"

export type WriteIndexMark =
  /** Adds a row for a call, under one hash. `change` names a write that may be undone. */
  | { readonly op: "start"; readonly call: string; readonly hash: string; readonly change?: string }
  /** Changes or removes all rows of a call. */
  | { readonly op: "troubled" | "done" | "forget"; readonly call: string }
  | { readonly op: "undo"; readonly change: string }

/**
 * Two rows have these ids instead of a call's: one for an open atomic scope or an unfinished job that has written, and
 * one for a write that may have been made twice (`job/inbox/openScopes.ts`).
 */
export const openScopeRowId = "scope"
export const doubledRowId = "doubled"

/** The hash of both rows. Its number is their version. */
export const reviewHash = "review 1"

export interface OpenScope {
  readonly session: string
  /** The last tick that has marked the row. */
  readonly seq: number
  /** Whether an earlier process has stored that tick, so that the next heartbeat is due at once. */
  readonly isOverdue: boolean
  /** Called if a heartbeat comes too late. */
  readonly onMissed: () => void
}

export interface WriteRow {
  readonly session: string
  readonly call: string
  readonly state: WriteState
  /** The tick that has last changed the row. */
  readonly seq: number
}

/** The finished rows under these hashes that have changed since a time. */
export interface FinishedRowsQuery {
  readonly hashes: ReadonlyArray<string>
  readonly since: number
}

/** `E` is the error of the log. */
export interface WriteIndex<E> {
  /**
   * The rows of other sessions that are not done, plus those that `finished` selects. Both come from one snapshot, so a
   * write that succeeds meanwhile is not missed.
   */
  readonly open: (
    hashes: ReadonlyArray<string>,
    exceptSession: string,
    finished?: FinishedRowsQuery
  ) => Effect.Effect<ReadonlyArray<WriteRow>, E>
  /** The rows that are running, or have changed since this time. */
  readonly since: (hashes: ReadonlyArray<string>, time: number) => Effect.Effect<ReadonlyArray<WriteRow>, E>
  /** Does nothing if a later tick has changed the rows of that call. */
  readonly set: (row: WriteRow, state: WriteState) => Effect.Effect<void, E>
  /** Stores heartbeats for an open atomic scope, until the returned function is called. */
  readonly showScope: (scope: OpenScope) => () => void
  /** Only without `life`: the running rows of the sessions whose open scope has no heartbeat. */
  readonly deserted?: Effect.Effect<ReadonlyArray<WriteRow>, E>
  /** The heartbeats of running writes. Absent if the log ends with its process. */
  readonly life?: {
    /** Stores heartbeats for the running writes of a session, until the returned function is called. */
    readonly show: (session: string) => () => void
    /** The running writes whose heartbeats have stopped. */
    readonly silent: Effect.Effect<ReadonlyArray<WriteRow>, E>
    /**
     * Whether somebody else runs the session and is alive, and has a write in flight. With `orBetweenWrites`, it is enough
     * that the job has written earlier, and has stored a tick in the last seconds.
     */
    readonly hasOtherWriter: (session: string, when: "inFlight" | "orBetweenWrites") => Effect.Effect<boolean, E>
    /** Records that the process which marked the row `scope` in this tick has left the job. Never waits long. */
    readonly leave: (session: string, seq: number) => Effect.Effect<void>
  }
}

/** The marks of a tick. The interface of a log accepts any JSON as a tick, so we check its shape first. */
export const marksIn = (tick: unknown): ReadonlyArray<WriteIndexMark> => {
  const { marks, parts } = Object(tick) as { readonly marks?: ReadonlyArray<WriteIndexMark>; readonly parts?: unknown }
  return Array.isArray(parts) ? (marks ?? []) : []
}

export const opensScopeRow = (mark: WriteIndexMark): boolean => mark.op === "start" && mark.call === openScopeRowId

/**
 * The tick that the row `scope` of a session names, or `undefined` if the session has no such row. A process that keeps
 * the row marks it in its first tick, so an earlier mark does not count.
 */
export const findWatchedTick = <Tick extends { readonly isResumed?: unknown; readonly retry?: unknown }>(
  ticks: ReadonlyArray<Tick>
): Tick | undefined => {
  const concernsRow = (mark: WriteIndexMark): boolean => mark.op !== "undo" && mark.call === openScopeRowId
  const tick = ticks.findLast((tick) => (tick.isResumed ?? tick.retry) !== undefined || marksIn(tick).some(concernsRow))
  return marksIn(tick).some(opensScopeRow) ? tick : undefined
}

interface Entry {
  row: WriteRow
  time: number
  /** The keys under which the index finds this entry. */
  readonly names: Set<string>
}

/**
 * How long an open scope may be idle before it counts as deserted. We wait as long as an SQL log does, so that a job
 * that is retried quickly gets no inbox entry.
 */
const desertedAfterMillis = 20_000

const keyInSession = (callOrChange: string, session: string): string => `${callOrChange} ${session}`

/** The index of the in-memory log. */
export const makeMemoryWriteIndex = (): WriteIndex<never> & {
  readonly add: (session: string, tick: unknown) => void
} => {
  /**
   * Each entry is listed under its hashes, under `CALL SESSION`, and under `CHANGE SESSION` if its write may be undone.
   */
  const entriesByKey = new Map<string, Set<Entry>>()
  const findEntries = (...names: ReadonlyArray<string>) => names.flatMap((name) => [...(entriesByKey.get(name) ?? [])])
  const selectRows = (hashes: ReadonlyArray<string>, predicate: (entry: Entry) => boolean) =>
    Effect.sync(() => findEntries(...hashes).flatMap((entry) => (predicate(entry) ? [entry.row] : [])))
  const applyMark = (
    session: string,
    { seq, time }: { readonly seq: number; readonly time: number },
    mark: WriteIndexMark
  ): void => {
    const targetKey = keyInSession(mark.op === "undo" ? mark.change : mark.call, session)
    if (mark.op === "start") {
      const row = { session, call: mark.call, state: "running", seq } as const
      const entry = Object.assign(findEntries(targetKey)[0] ?? { names: new Set([targetKey]) }, { row, time })
      entry.names.add(mark.hash)
      if (mark.change !== undefined) entry.names.add(keyInSession(mark.change, session))
      for (const name of entry.names) entriesByKey.set(name, (entriesByKey.get(name) ?? new Set<Entry>()).add(entry))
      return
    }
    for (const entry of findEntries(targetKey)) {
      if (mark.op !== "undo") entry.time = time
      entry.row = { ...entry.row, seq, state: mark.op === "done" ? "done" : "troubled" }
      if (mark.op !== "forget") continue
      for (const name of entry.names)
        if (entriesByKey.get(name)!.delete(entry) && entriesByKey.get(name)!.size === 0) entriesByKey.delete(name)
    }
  }
  const scopesWithHeartbeat = new Set<OpenScope>()
  const findDeserted = (now: number): ReadonlyArray<WriteRow> => {
    const idle = findEntries(reviewHash).filter(
      ({ row, time }) => row.state === "running" && time + desertedAfterMillis < now
    )
    const sessions = new Set(idle.map(({ row }) => row.session))
    for (const { session } of scopesWithHeartbeat) sessions.delete(session)
    if (sessions.size === 0) return []
    const rows = new Set([...entriesByKey.values()].flatMap((entries) => Array.from(entries, ({ row }) => row)))
    return [...rows].filter(({ session, state }) => state === "running" && sessions.has(session))
  }
  return {
    showScope: (scope) => {
      scopesWithHeartbeat.add(scope)
      return () => void scopesWithHeartbeat.delete(scope)
    },
    deserted: Effect.map(Clock.currentTimeMillis, findDeserted),
    add: (session, tick) => marksIn(tick).forEach((mark) => applyMark(session, tick as never, mark)),
    open: (hashes, exceptSession, finishedQuery) =>
      Effect.zipWith(
        selectRows(hashes, ({ row }) => row.state !== "done"),
        selectRows(finishedQuery?.hashes ?? [], ({ time }) => time >= finishedQuery!.since),
        (open, finished) => [...open, ...finished].filter(({ session }) => session !== exceptSession)
      ),
    since: (hashes, since) => selectRows(hashes, ({ row, time }) => row.state === "running" || time >= since),
    set: ({ call, seq, session }, state) =>
      Effect.sync(() => {
        for (const entry of findEntries(keyInSession(call, session)))
          if (entry.row.seq === seq) entry.row = { ...entry.row, state }
      })
  }
}
