/**
 * Ends a round of a job (`data/rounds.ts`), and plans the move of its history. The runner and its SQL log carry that out.
 *
 * - **The job never ends in between.** The round halts without a status, so senders, parents and the line of its key
 *   notice nothing.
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

/** The round of the job whose code runs, unless that is its first. Its log is newer than what the runner has read before. */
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
  /** The entries of the job's mailbox that no later round may take. */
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
const listUsedEntries = ({ mail, ticks }: HaltedJob): ReadonlyArray<string> => {
  const taken = new Set(listTakenSignals(ticks).map(({ entry }) => entry))
  const used = listSignals(mail).filter(({ entry, name }) => taken.has(entry) || childOfSignal(name) !== undefined)
  return used.map(({ entry }) => entry)
}

/** A signal that the job cannot read stays in its mailbox. So its entry stays too, or each round would alert again. */
const listKeptRecords = ({ id, inboxRecords }: HaltedJob): ReadonlyArray<string> => {
  const entries = new Set(listStalls(id, new InboxRecords(inboxRecords)).map((stall) => stall.id))
  return inboxRecords
    .map(({ question: name }) => name)
    .filter((name) => {
      const [kind, subject = ""] = name.split(" ")
      return kind === "stalled" || entries.has(subject)
    })
}

/** `input` is that of the next round, as text. */
export const planRoundChange = (halted: HaltedJob, input: string, time: number): RoundChange => {
  const { id, ticks } = halted
  const { isUnowned, job, round, salt, seed } = ticks[0]!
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
    usedEntries: listUsedEntries(halted),
    keptRecords: listKeptRecords(halted)
  }
}
