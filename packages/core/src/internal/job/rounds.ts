/**
 * Ends a round of a job (`data/rounds.ts`), and plans the move of its history. The runner and its SQL log carry that
 * out.
 *
 * Say a job polls a feed for months, and returns `Program.again` after each pass. Its ticks and inbox records then move
 * to a finished session, the *past round*, and the job starts again with one tick, so that its replays stay short.
 *
 * - **The job never ends in between.** The round halts without a status. So nobody notices: neither the senders of
 *   signals, nor its parents, nor the jobs that wait behind it under the option `key`.
 * - **Moved or replayed.** After a crash before the move, a replay of the round returns `again` once more.
 */
import * as Effect from "effect/Effect"
import type { Mail } from "../../Log.ts"
import { currentRules } from "../data/formats/rulesVersion.ts"
import { omitUndefined } from "../data/json/json.ts"
import { pastRoundOf } from "../data/rounds.ts"
import type { Tick } from "../log/encode.ts"
import { roundFormat } from "../log/format.ts"
import { InboxRecords } from "../log/inbox/records.ts"
import { listStalls } from "../log/inbox/stallRecords.ts"
import { lastTakenNumberIn } from "../log/mailbox.ts"
import { roundIn } from "../log/rounds.ts"
import { childOfSignal, listSignals, listTakenSignals } from "../log/signalMail.ts"
import { findReplayableJob } from "./signals/awaitSignal.ts"

/**
 * The round of the job whose code runs, unless that is its first. Prefer this to what the runner has read before it
 * opened the job, because another process may have begun a round in between.
 */
export const currentRound: Effect.Effect<Tick["round"]> = Effect.map(
  Effect.fiber,
  (fiber) => findReplayableJob(fiber)?.snapshot.ticks[0]?.round
)

/**
 * Call this as the last act of the job's code. Its exit then halts the job, and stores no status. A stop that has begun
 * goes first. Returns the function to call with the id of the past round, once the history has moved there.
 */
export const endRound: Effect.Effect<(pastRound: string) => void> = Effect.withFiber((fiber) => {
  const job = findReplayableJob(fiber)!
  if (job.lifecycle.hasStopBegun) return Effect.interrupt
  job.isRoundOver = true
  return Effect.succeed((pastRound: string) => job.lateWork.followToPastRound(pastRound))
})

/** What one transaction must change in order to begin the next round. */
export interface RoundChange {
  readonly job: string
  readonly pastRound: string
  /** Marks the past round as finished. */
  readonly lastTick: Tick
  /** Begins the next round. */
  readonly firstTick: Tick & { readonly format: number }
  /** The names of the signals in the job's mailbox that no later round may take. */
  readonly usedEntries: ReadonlyArray<string>
  /** The names of the inbox records that stay with the job. */
  readonly keptRecords: ReadonlyArray<string>
}

interface HaltedJob {
  readonly id: string
  readonly ticks: ReadonlyArray<Tick>
  readonly mail: ReadonlyArray<Mail>
  readonly inboxRecords: ReadonlyArray<Mail>
}

/** A crash may have left a signal that the round has taken. And the end of a child concerns only the wait that asked for it. */
const listUsedSignals = ({ mail, ticks }: HaltedJob): ReadonlyArray<string> => {
  const taken = new Set(listTakenSignals(ticks).map(({ entry }) => entry))
  const used = listSignals(mail).filter(({ entry, name }) => taken.has(entry) || childOfSignal(name) !== undefined)
  return used.map(({ entry }) => entry)
}

/**
 * A signal that the job cannot read stays in its mailbox, and has an inbox entry. That entry must stay too, or each round
 * would alert again. Such entries are stored as records of the kind `stalled`. We keep all of those, and every record
 * about one of them, such as its closing.
 */
const listKeptRecords = ({ id, inboxRecords }: HaltedJob): ReadonlyArray<string> => {
  const keptEntryIds = new Set(listStalls(id, new InboxRecords(inboxRecords)).map((stall) => stall.id))
  // a record is stored as mail, whose field `question` has its name: its kind, a space, and what it is about
  return inboxRecords
    .map(({ question: name }) => name)
    .filter((name) => {
      const [kind, subject = ""] = name.split(" ")
      return kind === "stalled" || keptEntryIds.has(subject)
    })
}

/** `input` is that of the next round, as text. */
export const planRoundChange = (halted: HaltedJob, input: string, time: number): RoundChange => {
  const { id, ticks } = halted
  // What only a first tick stores: the job's user (`job`) or that it has none (`isUnowned`), the random part of its
  // idempotency keys (`salt`), and the seed of its `Random`.
  const { isUnowned, job, round, salt, seed } = ticks[0]!
  // the name of the `Program` that runs the job, which any tick may store: the latest counts
  const keeper = ticks.findLast((tick) => tick.keeper !== undefined)?.keeper
  const nextRound = {
    number: roundIn(ticks) + 1,
    input,
    ticksBefore: (round?.ticksBefore ?? 0) + ticks.length + 1,
    lastMessage: lastTakenNumberIn(ticks)
  }
  const inherited = omitUndefined({ isUnowned, job, keeper, salt, seed })
  return {
    job: id,
    pastRound: pastRoundOf(id, roundIn(ticks), salt!),
    lastTick: { seq: ticks.length, time, age: ticks.at(-1)!.age, parts: [], end: "succeeded" },
    firstTick: {
      seq: 0,
      time,
      age: 0,
      parts: [],
      ...inherited,
      format: roundFormat,
      rules: currentRules,
      round: nextRound
    },
    usedEntries: listUsedSignals(halted),
    keptRecords: listKeptRecords(halted)
  }
}
