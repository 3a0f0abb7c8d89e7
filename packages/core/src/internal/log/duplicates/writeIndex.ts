/**
 * The interface of an index that finds writes across the sessions of a log. Unlike the index of the inbox it never lags,
 * because the tick that starts a write carries its **marks**. A row only says where to look: the ticks remain the truth.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"

/** `troubled`: the write may be in doubt. `done`: the row matters only to late undos. */
export type State = "running" | "troubled" | "done"

export type Mark =
  /** Adds a row for a call, under one hash. `change` names a write that may be undone. */
  | { readonly op: "start"; readonly call: string; readonly hash: string; readonly change?: string }
  /** Changes or removes all rows of a call. */
  | { readonly op: "troubled" | "done" | "forget"; readonly call: string }
  | { readonly op: "undo"; readonly change: string }

/** These stand in place of a call, in the rows of `job/inbox/openScopes.ts`. */
export const openScopeMark = "scope"
export const doubledMark = "doubled"

/** The hash of both rows. Its number is their version. */
export const reviewHash = "review 1"

export interface OpenScope {
  readonly session: string
  /** The last tick of the session. */
  readonly seq: number
  /** Whether an earlier process has stored that tick, so that the next sign cannot wait. */
  readonly isOverdue: boolean
  /** Called if a sign comes too late. */
  readonly onMissed: () => void
}

export interface WriteRow {
  readonly session: string
  readonly call: string
  readonly state: State
  /** The tick that has last changed the row. */
  readonly seq: number
}

/** The finished rows under these hashes that have changed since a time. */
export interface Kept {
  readonly hashes: ReadonlyArray<string>
  readonly since: number
}

/** `E` is the error of the log. */
export interface WriteIndex<E> {
  /** The rows of other sessions that are not done, and their `kept` rows. One snapshot has both, so it misses no success. */
  readonly open: (
    hashes: ReadonlyArray<string>,
    except: string,
    kept?: Kept
  ) => Effect.Effect<ReadonlyArray<WriteRow>, E>
  /** The rows that are running, or have changed since this time. */
  readonly since: (hashes: ReadonlyArray<string>, time: number) => Effect.Effect<ReadonlyArray<WriteRow>, E>
  /** Does nothing if a later tick has changed the rows of that call. */
  readonly set: (row: WriteRow, state: State) => Effect.Effect<void, E>
  /** Gives signs of life for an open scope, until the returned function is called. */
  readonly showScope: (scope: OpenScope) => () => void
  /** Only without `life`: the running rows of the sessions whose open scope nobody shows. */
  readonly deserted?: Effect.Effect<ReadonlyArray<WriteRow>, E>
  /** Absent if the log ends with its process. */
  readonly life?: {
    /** Gives signs of life for the running writes of a session, until the returned function is called. */
    readonly show: (session: string) => () => void
    /** The running writes whose signs of life have stopped. */
    readonly silent: Effect.Effect<ReadonlyArray<WriteRow>, E>
  }
}

export const WritesKey: unique symbol = Symbol.for("@toolscope/core/Log/writes")

/** The interface of a log accepts any JSON as a tick. */
export const marksIn = (tick: unknown): ReadonlyArray<Mark> => {
  const { marks, parts } = Object(tick) as { readonly marks?: ReadonlyArray<Mark>; readonly parts?: unknown }
  return Array.isArray(parts) ? (marks ?? []) : []
}

interface Entry {
  row: WriteRow
  time: number
  readonly names: Set<string>
}

/** As in an SQL log, so that a quick retry gets no entry. */
const silenceMillis = 20_000

/** The index of the in-memory log. */
export const memoryIndex = (): WriteIndex<never> & { readonly add: (session: string, tick: unknown) => void } => {
  /** By hash, and by session and call or write. */
  const byName = new Map<string, Set<Entry>>()
  const named = (...names: ReadonlyArray<string>) => names.flatMap((name) => [...(byName.get(name) ?? [])])
  const rowsOf = (hashes: ReadonlyArray<string>, test: (entry: Entry) => boolean) =>
    Effect.sync(() => named(...hashes).flatMap((entry) => (test(entry) ? [entry.row] : [])))
  const apply = (session: string, { seq, time }: { readonly seq: number; readonly time: number }, mark: Mark): void => {
    const own = `${mark.op === "undo" ? mark.change : mark.call} ${session}`
    if (mark.op === "start") {
      const row = { session, call: mark.call, state: "running", seq } as const
      const entry = Object.assign(named(own)[0] ?? { names: new Set([own]) }, { row, time })
      entry.names.add(mark.hash)
      if (mark.change !== undefined) entry.names.add(`${mark.change} ${session}`)
      for (const name of entry.names) byName.set(name, (byName.get(name) ?? new Set<Entry>()).add(entry))
      return
    }
    for (const entry of named(own)) {
      if (mark.op !== "undo") entry.time = time
      entry.row = { ...entry.row, seq, state: mark.op === "done" ? "done" : "troubled" }
      if (mark.op !== "forget") continue
      for (const name of entry.names)
        if (byName.get(name)!.delete(entry) && byName.get(name)!.size === 0) byName.delete(name)
    }
  }
  const shown = new Set<OpenScope>()
  const findDeserted = (now: number): ReadonlyArray<WriteRow> => {
    const idle = named(reviewHash).filter(({ row, time }) => row.state === "running" && time + silenceMillis < now)
    const sessions = new Set(idle.map(({ row }) => row.session))
    for (const { session } of shown) sessions.delete(session)
    if (sessions.size === 0) return []
    const rows = new Set([...byName.values()].flatMap((entries) => Array.from(entries, ({ row }) => row)))
    return [...rows].filter(({ session, state }) => state === "running" && sessions.has(session))
  }
  return {
    showScope: (scope) => {
      shown.add(scope)
      return () => void shown.delete(scope)
    },
    deserted: Effect.map(Clock.currentTimeMillis, findDeserted),
    add: (session, tick) => marksIn(tick).forEach((mark) => apply(session, tick as never, mark)),
    open: (hashes, except, kept) =>
      Effect.zipWith(
        rowsOf(hashes, ({ row }) => row.state !== "done"),
        rowsOf(kept?.hashes ?? [], ({ time }) => time >= kept!.since),
        (open, finished) => [...open, ...finished].filter(({ session }) => session !== except)
      ),
    since: (hashes, since) => rowsOf(hashes, ({ row, time }) => row.state === "running" || time >= since),
    set: ({ call, seq, session }, state) =>
      Effect.sync(() => {
        for (const entry of named(`${call} ${session}`)) if (entry.row.seq === seq) entry.row = { ...entry.row, state }
      })
  }
}
