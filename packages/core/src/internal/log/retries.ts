/** Reads the retries of a job from its ticks. `job/retry/` decides when one is stored. */
import type { Json } from "effect/Schema"
import { omitUndefined } from "../data/json/json.ts"
import type { KeptTick, RunEvents, Tick } from "./encode.ts"
import { asTicks } from "./ticks.ts"

/** Whether the job's next run begins with a retry. */
export const hasFailedForNow = (ticks: ReadonlyArray<Json | Tick>): boolean =>
  Object(ticks.at(-1)).failedForNow !== undefined

export interface StoredRetry {
  /** Milliseconds since 1970. */
  readonly at: number
  /** Absent if a nested job had failed. */
  readonly tool?: string
  readonly error?: string
  readonly isAutomatic: boolean
}

export const listRetries = (ticks: ReadonlyArray<Json>): ReadonlyArray<StoredRetry> =>
  asTicks(ticks).flatMap(({ retry, time }) =>
    retry === undefined
      ? []
      : {
          at: time,
          ...omitUndefined({ tool: retry.tool, error: retry.error }),
          isAutomatic: retry.isAutomatic === true
        }
  )

/** Whether these events of a kept tick stay too. */
export const isKept = ({ run }: RunEvents, { without = [] }: KeptTick): boolean => !without.includes(run)

/** Empties the ticks that a retry has set aside. Every log applies this to what it has read, and the stored rows never change. */
export const blankOutRetriedTicks = (stored: ReadonlyArray<Json>): ReadonlyArray<Json> => {
  const ticks = asTicks(stored)
  // the interface of a log accepts any JSON as a tick
  const retries = ticks.filter((tick) => Object(tick).retry !== undefined)
  if (retries.length === 0) return stored
  return ticks.map((tick) => {
    const retry = retries.findLast(({ retry, seq }) => retry!.from <= tick.seq && tick.seq < seq)
    // the first tick has the session's salt and rules, and is set aside only if it has no events of runs
    if (retry === undefined || tick.seq === 0) return tick
    const keptTick = retry.retry!.keeps?.find(({ seq }) => seq === tick.seq)
    if (keptTick !== undefined) return { ...tick, parts: tick.parts.filter((runEvents) => isKept(runEvents, keptTick)) }
    const { keeper, seq, time, user } = tick
    const { age, waited } = retry
    return { seq, time, age, parts: [], ...omitUndefined({ keeper, user, waited }) }
  }) as unknown as ReadonlyArray<Json>
}
