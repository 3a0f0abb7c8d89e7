/**
 * The stored format of a *memo*: the record of its calls that a stopped or failed reply leaves for later replies. Pure.
 */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"

const StoppedCall = Schema.Struct({
  /** See `memoKeyOf`. */
  key: Schema.String,
  name: Schema.String,
  time: Schema.Finite,
  /** The index of the user's last message in its request. */
  at: Schema.Int,
  /** Its approval, and how many messages of the user had followed that. */
  approval: Schema.optionalKey(Schema.Struct({ id: Schema.String, messages: Schema.Int })),
  /** Absent for a read, and for a write whose turn never began. The texts are JSON, and may be cut. */
  end: Schema.optionalKey(
    Schema.Struct({
      params: Schema.String,
      result: Schema.String,
      isFailure: Schema.Boolean,
      mayHaveChanged: Schema.Boolean
    })
  )
})
export type StoppedCall = typeof StoppedCall.Type

const Memo = Schema.Struct({
  version: Schema.Literal(1),
  calls: Schema.Array(StoppedCall),
  /** The id of a **blind stop**: one that came before we saw the history, which may have got an approval by then. */
  blindStop: Schema.optionalKey(Schema.String),
  /** The blind stops whose approvals are among `calls`. */
  settles: Schema.optionalKey(Schema.Array(Schema.String))
})
export type Memo = typeof Memo.Type

export const memoRetentionMillis: number = 7 * 86_400_000
export const maxRememberedCalls = 100

/** Returns `undefined` for a memo of a later version. */
export const decodeMemo = (text: string): Memo | undefined =>
  Option.getOrUndefined(Schema.decodeUnknownOption(Schema.fromJsonString(Memo))(text))

/** The memos of a conversation, merged. */
export interface MergedMemos {
  /** The oldest comes first. */
  readonly calls: ReadonlyArray<StoppedCall>
  readonly blindStops: ReadonlyArray<string>
  /** Whether a memo may be missing. */
  readonly mayBeIncomplete: boolean
}

export const noMemos: MergedMemos = { calls: [], blindStops: [], mayBeIncomplete: false }

export const mergeMemos = (existing: MergedMemos, memos: ReadonlyArray<Memo>): MergedMemos => {
  const calls = [...existing.calls, ...memos.flatMap(({ calls }) => calls)].sort((a, b) => a.time - b.time)
  const settledStopIds = new Set(memos.flatMap(({ settles = [] }) => settles))
  const blindStops = [...existing.blindStops, ...memos.flatMap(({ blindStop }) => blindStop ?? [])]
  return {
    calls: calls.slice(-maxRememberedCalls),
    blindStops: blindStops.filter((id) => !settledStopIds.has(id)).slice(-maxRememberedCalls),
    mayBeIncomplete: existing.mayBeIncomplete
  }
}
