/** A schedule reads its expression as people type it, or says what to write. */
import { assert, it } from "@effect/vitest"
import * as Cron from "effect/Cron"
import * as Result from "effect/Result"
import { idOf, nextAfter, parseCron, parseId } from "../src/internal/schedule/cron.ts"

it.each([
  ["@daily", "0 0 * * *"],
  [" @Midnight ", "0 0 * * *"],
  ["@weekly", "0 0 * * SUN"],
  ["@monthly", "0 0 1 * *"],
  ["@yearly", "0 0 1 JAN *"],
  ["@annually", "0 0 1 JAN *"],
  ["0 0 8 ? * MON-FRI", "0 8 * * 1-5"],
  ["0 0 8 15 * ?", "0 8 15 * *"],
  ["0 8 ? * 1", "0 8 * * MON"],
  ["0 8 * * SAT-SUN", "0 8 * * 6,0"],
  ["0 8 * * wed,fri-sun", "0 8 * * 3,5,6,0"],
  ["0 8 * * 5-0", "0 8 * * 5,6,0"],
  ["0 8 * * SUN-SUN", "0 8 * * 0"],
  ["0 8 * * SUN-TUE", "0 8 * * 0,1,2"]
])("reads %s as %s", (expression, plain) =>
  assert.isTrue(Cron.equals(Result.getOrThrow(parseCron(expression, "UTC")), Cron.parseUnsafe(plain, "UTC")))
)

it.each([
  ["0 4 * * * Europe/Lisbon", "UTC", "the option timeZone"],
  ["CRON_TZ=Europe/Lisbon 0 4 * * *", "UTC", "the option timeZone"],
  ["TZ=UTC @daily", "UTC", "the option timeZone"],
  ["@reboot", "UTC", '"30 8 * * MON-FRI"'],
  ["", "UTC", '"30 8 * * MON-FRI"'],
  ["0 8 L * *", "UTC", '"30 8 * * MON-FRI"'],
  ["0 8 * * FRI-MON", "UTC", '"30 8 * * MON-FRI"'],
  // the sixth field of AWS is the year, so each other field would move
  ["0 8 * * ? *", "UTC", '"30 8 * * MON-FRI"'],
  ["0 8 ? * * *", "UTC", '"30 8 * * MON-FRI"'],
  ["0 0 8 ? * 2-6", "UTC", "write names such as MON-FRI"],
  ["@daily", "BST", '"BST" is ambiguous: write a place such as "Europe/Oslo"'],
  ["@daily", "est", "is ambiguous"],
  ["@daily", "Etc/GMT+2", "inverts its sign"],
  ["@daily", "CEST", "is unknown"],
  ["@daily", 2 as never, "timeZone must be a string"]
])("refuses %s in %s", (expression, zone, advice) =>
  assert.include(Result.getOrThrow(Result.flip(parseCron(expression, zone))), advice)
)

it.each(["UTC", "utc", "GMT", "Etc/UTC", "+02:00", "Japan", "America/Port-au-Prince"])("accepts the zone %s", (zone) =>
  assert.isTrue(Result.isSuccess(parseCron("@daily", zone)))
)

// in that night, both 00:00 and 01:00 UTC are two o'clock in Amsterdam
it.each([
  ["@hourly", "00:00 01:00 02:00"],
  ["*/30 * * * *", "00:00 00:30 01:00 01:30 02:00"],
  ["0 0-6 * * *", "00:00 01:00 02:00"],
  ["*/30 2 * * *", "00:00 00:30 01:00 01:30"],
  ["15 2 * * *", "00:15"],
  ["15 2 * * SAT-SUN", "00:15"],
  ["0,30 2,14 * * *", "00:00 00:30"]
])("when summer time ends, %s runs at %s", (expression, expected) => {
  const cron = Result.getOrThrow(parseCron(expression, "Europe/Amsterdam"))
  const times: Array<string> = []
  for (let time = Date.parse("2027-10-30T23:59Z"); (time = nextAfter(cron, time)) <= Date.parse("2027-10-31T02:00Z");)
    times.push(new Date(time).toISOString().slice(11, 16))
  assert.strictEqual(times.join(" "), expected)
})

it("finds the schedule in the id of its job, and in no other", () => {
  assert.deepStrictEqual(parseId(idOf("reports/ada", 1_000)), { schedule: "reports/ada", millis: 1_000 })
  for (const id of ["order", "order/7", "2027-01-09T02:00:00Z", "a/2027-01-09"]) assert.isUndefined(parseId(id))
})
