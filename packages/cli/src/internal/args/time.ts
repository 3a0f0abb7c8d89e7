/**
 * Durations and points in time on the command line.
 */
import { parseDuration } from "@toolscope/core/internal/shared/data"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { fault, Refusal } from "../refusal.ts"

/** Reads a duration in every spelling that a plan may use. */
export const durationOf = (text: string): Option.Option<Duration.Duration> => {
  const millis = parseDuration(text)
  return millis === undefined ? Duration.fromInput(text as Duration.Input) : Option.some(Duration.millis(millis))
}

/** `Date.parse` reads "7" as a day in 2001, so a date must name its year. */
const namesYear = /\d{4}|\d+\/\d+\/\d+/

/** `Date.parse` reads "3600" as a year, and `delete --before` would then delete every session. */
const isAmount = /^\s*(?!(?:19|20)\d\d\s*$)\d+\s*$/

const dateOf = (text: string): number => (namesYear.test(text) && !isAmount.test(text) ? Date.parse(text) : NaN)

/** Reads a date (`2026-12-24`), or a duration (`30 days`, `12h`) that counts back from now. */
export const timeOf = (flag: string, text: string | undefined): Effect.Effect<number | undefined, Refusal> => {
  if (text === undefined) return Effect.succeed(undefined)
  const duration = durationOf(text)
  const time = Option.isSome(duration) ? Date.now() - Duration.toMillis(duration.value) : dateOf(text)
  return Math.abs(time) <= Number.MAX_SAFE_INTEGER
    ? Effect.succeed(time)
    : Effect.fail(
        new Refusal({
          faults: [fault(`${flag} ${text}: write a date such as 2026-12-24, or a time such as "30 days"`, "BadUsage")]
        })
      )
}
