/** `Program.schedule` on one runner. `service.test.ts` has several. */
import { assert, it } from "@effect/vitest"
import * as Cron from "effect/Cron"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { Program } from "../../src/index.ts"
import { findFirstTime } from "../../src/internal/schedule.ts"
import { onRunner, until } from "./checkout.ts"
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
      [Nightly.schedule(undefined as never), "the expression must be a string, but is undefined"],
      [Tick.schedule("0 3 * * *", { input: 7 as never }), "input must be a function from the time"],
      [Layer.merge(Nightly.schedule("0 3 * * *"), Nightly.schedule("0 4 * * *")), "another schedule has this name"]
    ] as const) {
      const exit = yield* Effect.exit(Effect.void.pipe(onRunner(layer)))
      assert.include(String(exit), message)
    }
  })
)
