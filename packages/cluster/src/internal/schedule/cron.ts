/**
 * Reads the expression and the time zone of a schedule, such as `"0 8 * * SAT-SUN"` in `"Europe/Oslo"`. Effect's `Cron`
 * parses them. We translate the spellings that it lacks, and refuse those that could mean two things.
 */
import { mustBe } from "@toolscope/core/internal/shared/mistakes"
import * as Cron from "effect/Cron"
import * as DateTime from "effect/DateTime"
import * as Option from "effect/Option"
import * as Result from "effect/Result"

const expressionsByNickname = new Map([
  ["@yearly", "0 0 1 1 *"],
  ["@annually", "0 0 1 1 *"],
  ["@monthly", "0 0 1 * *"],
  ["@weekly", "0 0 * * 0"],
  ["@daily", "0 0 * * *"],
  ["@midnight", "0 0 * * *"],
  ["@hourly", "0 * * * *"]
])

const example = 'Write the minute, hour, day, month and weekday, as in "30 8 * * MON-FRI"'

const isZone = (text: string): boolean => Option.isSome(DateTime.zoneFromString(text))

const findMistakeInZone = (timeZone: string): string | undefined => {
  if (typeof timeZone !== "string") return mustBe("timeZone", "a string", timeZone)
  const advice = 'write a place such as "Europe/Oslo", an offset such as "+02:00", or "UTC"'
  if (!isZone(timeZone)) return `the time zone "${timeZone}" is unknown: ${advice}`
  // JavaScript reads BST as the time of Bangladesh, and EST as that of Panama
  if (/^(?!UTC|GMT)[A-Z]{3}$/i.test(timeZone)) return `the time zone "${timeZone}" is ambiguous: ${advice}`
  if (/^Etc\/GMT[+-][1-9]/i.test(timeZone)) return `the time zone "${timeZone}" inverts its sign: ${advice}`
  return undefined
}

const findMistakeInFields = (fields: ReadonlyArray<string>): string | undefined => {
  if (fields.some((field) => /^(CRON_)?TZ=/i.test(field) || isZone(field)))
    return "pass its zone as the option timeZone"
  const mayBeOfQuartz = fields.length === 6 && fields[3] === "?"
  const hasNumberedWeekday = /(^|[,-])\d/.test(fields.at(-1)!)
  if (mayBeOfQuartz && hasNumberedWeekday)
    return "weekday 1 is Sunday in Quartz and Monday in cron, so write names such as MON-FRI"
  return undefined
}

/** Writes `?` as `*` in the day and the weekday, and the Sunday at the end of a range as 7. */
const toEffectSpelling = (fields: ReadonlyArray<string>): string => {
  const [day, weekday] = [fields.length - 3, fields.length - 1]
  const translate = (field: string, index: number): string => {
    if (field === "?" && (index === day || index === weekday)) return "*"
    return index === weekday ? field.replaceAll(/(?<!\bSUN|\b0)-(SUN|0)\b/gi, "-7") : field
  }
  return fields.map(translate).join(" ")
}

/**
 * When summer time ends, one hour comes twice. A schedule with fixed times of day, such as `15 2 * * *`, runs only in the
 * first. One with a wildcard, a range or a step in its time of day keeps its pace, and so runs in both.
 */
const policyForRepeatedHour = (fields: ReadonlyArray<string>): Cron.DstOverlapPolicy => {
  const timeOfDay = fields.slice(0, -3)
  return timeOfDay.some((field) => /[*/-]/.test(field)) ? "both" : "earlier"
}

/** Fails with a sentence that says what to write. */
export const parseCron = (expression: string, timeZone: string): Result.Result<Cron.Cron, string> => {
  if (typeof expression !== "string")
    return Result.fail(`the expression must be a string, but is ${String(expression)}`)
  const mistakeInZone = findMistakeInZone(timeZone)
  if (mistakeInZone !== undefined) return Result.fail(mistakeInZone)

  const refuse = (why: string) => Result.fail(`the expression "${expression}" is invalid: ${why}`)
  const text = expression.trim()
  const fields = (expressionsByNickname.get(text.toLowerCase()) ?? text).split(/\s+/)
  const mistakeInFields = findMistakeInFields(fields)
  if (mistakeInFields !== undefined) return refuse(mistakeInFields)
  const cron = Cron.parse(toEffectSpelling(fields), timeZone, { onDstOverlap: policyForRepeatedHour(fields) })
  if (Result.isFailure(cron)) return refuse(`${cron.failure.message}. ${example}`)
  const hasDate = Result.isSuccess(Result.try(() => Cron.next(cron.success)))
  return hasDate ? Result.succeed(cron.success) : refuse("no date fits it")
}

export const nextAfter = (cron: Cron.Cron, millis: number): number => Cron.next(cron, new Date(millis)).getTime()

export const lastBefore = (cron: Cron.Cron, millis: number): number => Cron.prev(cron, new Date(millis)).getTime()

/** The id of the job for a time, such as `Report/2027-01-09T02:00:00Z`. */
export const idOf = (schedule: string, millis: number): string =>
  `${schedule}/${new Date(millis).toISOString().replace(".000", "")}`

/** Takes apart what `idOf` has made. Returns `undefined` for any other id. */
export const parseId = (id: string): { readonly schedule: string; readonly millis: number } | undefined => {
  const slash = id.lastIndexOf("/")
  const schedule = id.slice(0, slash)
  const millis = Date.parse(id.slice(slash + 1))
  return !Number.isNaN(millis) && idOf(schedule, millis) === id ? { schedule, millis } : undefined
}
