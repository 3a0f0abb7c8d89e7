/** `Program.schedule` on one runner. `service.test.ts` has several. */
import { assert, it } from "@effect/vitest"
import { Inbox, Log } from "@toolscope/core"
import { markRestore, readLastRestore } from "@toolscope/core/internal/shared/runners"
import * as Cron from "effect/Cron"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import { readFileSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { Program, Runner } from "../../src/index.ts"
import { findFirstTime } from "../../src/internal/schedule/schedule.ts"
import { awaitStatus, makeAlerts, onRunner, poll, until } from "./checkout.ts"
import { newFile } from "./files.ts"

const Tick = Program.make("Tick", { input: Schema.Int })

it.live("skips no time of a quick schedule on SQLite, also across a restart, and does not wait for a poll", () =>
  Effect.gen(function* () {
    const file = yield* newFile
    const delays = new Map<number, number>()
    const layers = Layer.merge(
      Tick.layer((time) => Effect.sync(() => void delays.set(time, Date.now() - time))),
      Tick.schedule("* * * * * *", { input: DateTime.toEpochMillis })
    )
    yield* until(() => delays.size >= 3).pipe(onRunner(layers, file))
    for (const delay of delays.values()) assert.isTrue(delay >= -1 && delay < 3_000, `${delay} ms late`)
    yield* Effect.sleep("3 seconds")
    yield* until(() => delays.size >= 9).pipe(onRunner(layers, file))
    const times = [...delays.keys()].toSorted((a, b) => a - b)
    assert.deepStrictEqual(
      times,
      times.map((_, i) => times[0]! + 1_000 * i)
    )
  })
)

it.live.each([{}, { key: () => "tick" }])(
  "after a restore, leaves the times that may have run to a person, with %o",
  (limits) =>
    Effect.gen(function* () {
      const [file, times] = [yield* newFile, [] as Array<number>]
      const { alerts, onPerson } = makeAlerts()
      const Limited = Program.make("Tick", { input: Schema.Int, ...limits })
      const layers = Layer.merge(
        Limited.layer((time) => Effect.sync(() => void times.push(time)), { inbox: { onPerson } }),
        Limited.schedule("*/2 * * * * *", { input: DateTime.toEpochMillis })
      )
      yield* until(() => times.length > 0).pipe(onRunner(layers, file))
      yield* Effect.sleep("5 seconds")
      yield* Runner.Runner.use(({ log }) => markRestore(log)).pipe(onRunner(Layer.empty, file))
      const [restoredAt, earlierCount] = [Date.now(), times.length]
      yield* Effect.gen(function* () {
        yield* until(() => alerts.length >= 2 && times.length >= earlierCount + 3)
        assert.isAbove(Math.min(...times.slice(earlierCount)), restoredAt - 1_000)
        const { error, id, session } = alerts[0]!
        assert.include(String(error), "may have run after the backup")
        assert.propertyVal(yield* Limited.status(session), "_tag", "AwaitsOperator")
        yield* Inbox.close((yield* Runner.Runner).log, alerts[1]!.id, "kept")
        yield* awaitStatus(Limited, alerts[1]!.session, "Failed")
        yield* Inbox.retry((yield* Runner.Runner).log, id)
        yield* until(() => times.includes(Date.parse(session.slice("Tick/".length))))
      }).pipe(onRunner(layers, file))
    })
)

it.effect("reads the time of a restore that 0.14.0 has stored", () =>
  Effect.gen(function* () {
    const { mail, mailbox } = JSON.parse(
      readFileSync(new URL("../golden/0.14.0/restore.json", import.meta.url), "utf8")
    )
    const log = Log.memory()
    yield* log.post(mailbox, mail)
    assert.strictEqual(yield* readLastRestore(log), 1_799_500_000_000)
  })
)

it.live("tells a person if it cannot make the input of a time", () => {
  const { alerts, onPerson } = makeAlerts()
  const layers = Layer.merge(
    Tick.layer(() => Effect.void, { inbox: { onPerson } }),
    Tick.schedule("* * * * * *", { input: () => 0.5 })
  )
  return Effect.gen(function* () {
    yield* until(() => alerts.length > 0)
    assert.match(String(alerts[0]!.error), /the schedule "Tick" has not started it: .*integer/)
  }).pipe(onRunner(layers), Effect.provide(Logger.layer([])))
})

it.live("tells a person of failed jobs in one entry, and again once that is closed", () => {
  const { alerts, onPerson } = makeAlerts()
  const Backup = Program.make("Backup", { input: Schema.Void, failure: Schema.String })
  const layers = Layer.merge(
    Backup.layer(() => Effect.fail("the bucket is full"), { inbox: { onPerson } }),
    Backup.schedule("* * * * * *", { name: "nightly" })
  )
  return Effect.gen(function* () {
    const { log } = yield* Runner.Runner
    // their callers hear of these failures
    for (const id of ["by a caller", "other/2027-01-09T02:00:00Z"]) yield* Effect.flip(Backup.run(id, undefined))
    yield* poll(Backup.list({ status: "Failed" }), ({ items }) => items.length >= 5 && alerts.length > 0)
    assert.deepStrictEqual([alerts.length, (yield* Inbox.list(log)).items.length], [1, 1])
    assert.deepInclude(alerts[0], { session: "nightly/failures", tool: "schedule", canRetry: false })
    assert.match(String(alerts[0]!.error), /^nightly\/\S+Z has failed: the bucket is full/)
    yield* Inbox.close(log, alerts[0]!.id, "kept")
    yield* until(() => alerts.length === 2)
  }).pipe(onRunner(layers), Effect.provide(Logger.layer([])))
})

const dayMillis = 86_400_000

it.live.each(["retry", "close"] as const)(
  "after four nights without a runner, starts the last, and lets a person %s the others",
  (decision) =>
    Effect.gen(function* () {
      const [file, days] = [yield* newFile, [] as Array<number>]
      const { alerts, onPerson } = makeAlerts()
      const lastNight = (Math.floor(Date.now() / 3_600_000) - 12) * 3_600_000
      const nights = [3, 2, 1, 0].map((ago) => lastNight - ago * dayMillis)
      const iso = (millis: number) => new Date(millis).toISOString()
      const layers = Layer.merge(
        Tick.layer((day) => Effect.sync(() => void days.push(day)), { inbox: { onPerson } }),
        Tick.schedule(`0 ${new Date(lastNight).getUTCHours()} * * *`, { input: DateTime.toEpochMillis })
      )
      // Let the stored alarm be that of the first night.
      const moveAlarm = () => {
        using requests = new DatabaseSync(`${file}-runner`)
        return requests
          .prepare(
            `UPDATE cluster_messages SET deliver_at = ?, payload = json_set(payload, '$.dateTime', ?) WHERE entity_type = 'ClusterCron/toolscope/Tick'`
          )
          .run(nights[0]!, iso(nights[0]!)).changes
      }
      yield* poll(Effect.map(Effect.sleep(500).pipe(onRunner(layers, file)), moveAlarm), (count) => count > 0)

      yield* Effect.gen(function* () {
        const { log } = yield* Runner.Runner
        yield* until(() => days.length > 0 && alerts.length > 0)
        const [first, last] = [nights[0]!, nights[2]!].map((night) => iso(night).replace(".000", ""))
        assert.deepInclude(alerts[0], { session: `Tick/${first}/${last}`, tool: "schedule", canRetry: true })
        assert.deepStrictEqual(days, [lastNight])
        yield* decision === "retry" ? Inbox.retry(log, alerts[0]!.id) : Inbox.close(log, alerts[0]!.id, "notHappened")
        yield* poll(Inbox.get(log, alerts[0]!.id), ({ closed }) => closed !== undefined)
        const expected = decision === "retry" ? nights : [lastNight]
        yield* until(() => days.length === expected.length)
        assert.deepStrictEqual([days.toSorted((a, b) => a - b), alerts.length], [expected, 1])
      }).pipe(onRunner(layers, file))
    }).pipe(Effect.provide(Logger.layer([])))
)

it.live(
  "a closed schedule starts nothing and stops no other job, and can be built again with another expression",
  () => {
    const times: Array<number> = []
    const during = <A, E, R>(expression: string, work: Effect.Effect<A, E, R>) =>
      Effect.scoped(Effect.andThen(Layer.build(Tick.schedule(expression, { input: DateTime.toEpochMillis })), work))
    return Effect.gen(function* () {
      yield* during(
        "*/2 * * * * *",
        until(() => times.length > 0)
      )
      const closedAt = Date.now()
      yield* Effect.sleep("3 seconds")
      for (const order of [1, 2]) {
        yield* Tick.start(`order-${order}`, order)
        yield* awaitStatus(Tick, `order-${order}`, "Succeeded")
      }
      assert.isBelow(Math.max(...times), closedAt + 500)

      const builtAt = Date.now()
      const countNew = () => times.filter((time) => time > builtAt).length
      yield* during(
        "1-59/2 * * * * *",
        until(() => countNew() >= 2)
      )
      assert.isTrue(times.every((time) => time <= builtAt || time % 2_000 === 1_000))
      // the first of these times had passed while the schedule was closed
      assert.isTrue(times.some((time) => time > closedAt && time <= builtAt))
    }).pipe(onRunner(Tick.layer((time) => Effect.sync(() => void times.push(time)))))
  }
)

it.each([
  ["a time that is punctual", "0 3 * * *", "01-09T03:00", "01-09T03:00", "01-09T03:00"],
  ["a night that was missed", "0 3 * * *", "01-09T03:00", "01-09T11:00", "01-09T03:00"],
  ["only the latest of three nights", "0 3 * * *", "01-07T03:00", "01-09T11:00", "01-09T03:00"],
  ["the last hour of a quick schedule", "*/10 * * * *", "01-07T03:00", "01-09T11:05", "01-09T10:10"],
  ["no time of an earlier expression", "0 5 * * *", "01-09T03:00", "01-09T03:00", "01-09T05:00"]
])("an alarm starts %s", (_, expression, alarm, now, expected) => {
  const millisOf = (time: string) => Date.parse(`2027-${time}Z`)
  assert.strictEqual(
    findFirstTime(Cron.parseUnsafe(expression, "UTC"), millisOf(alarm), millisOf(now)),
    millisOf(expected)
  )
})

it.live("stops the layer for an invalid expression, zone or name, and says why", () =>
  Effect.gen(function* () {
    const Nightly = Program.make("Nightly", { input: Schema.Void })
    for (const [layer, message] of [
      [Nightly.schedule("61 3 * * *"), 'the expression "61 3 * * *" is invalid: '],
      [Nightly.schedule("0 3 30 2 *"), "no date fits it"],
      [Nightly.schedule("0 3 * * *", { timeZone: "Europe/Olso" }), 'the time zone "Europe/Olso" is unknown'],
      [
        Nightly.schedule("0 3 * * *", { timezone: "Europe/Oslo" } as never),
        'no option "timezone". Its options are input, name and timeZone'
      ],
      [Nightly.schedule("0 3 * * *", { name: 7 as never }), "name must be a string"],
      [Nightly.schedule(undefined as never), "the expression must be a string, but is undefined"],
      [Tick.schedule("0 3 * * *", { input: 7 as never }), "input must be a function from the time"],
      [Layer.merge(Nightly.schedule("0 3 * * *"), Nightly.schedule("0 4 * * *")), "another schedule has this name"]
    ] as const) {
      const exit = yield* Effect.exit(Effect.void.pipe(onRunner(layer)))
      assert.include(String(exit), message)
    }
  })
)
