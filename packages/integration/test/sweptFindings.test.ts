/**
 * A sweep finds an undo that a probe hides, ends on a job that never does, and blames the right tool.
 */
import { assert, describe, it } from "@effect/vitest"
import { Program } from "@toolscope/cluster"
import { Contract, Fanout, Signal, Tool } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import { Array as Arr, Effect, Exit, Option, Schema } from "effect"

const quiet = { traces: false } as const
const Job = Program.make("Job", { input: Schema.Int })
const Paid = Signal.make("paid", Schema.Null)
const signals = [{ signal: Paid, value: null }]

const asProgram = (work: Effect.Effect<unknown, unknown, any>, tools: ReadonlyArray<Tool.Any> = []) => ({
  program: Job,
  input: 7,
  layer: Job.layer(() => Effect.asVoid(Effect.orDie(work as Effect.Effect<unknown>)), { tools })
})

describe("a booking with a probe", () => {
  const sweepBooking = (undoNeedsValue: boolean, options: Sweep.FaultOptions = {}) =>
    Sweep.everyFault(
      {
        setup: Effect.sync(() => ({ legs: 0 })),
        start: (world) => {
          const Book = Tool.make("book", {
            success: Schema.Int,
            contract: Contract.request(),
            handler: () => Effect.sync(() => ++world.legs),
            probe: () => Effect.sync(() => world.legs > 0 && Contract.found(world.legs)),
            compensate: ({ value }) => Effect.sync(() => (Option.isSome(value) || !undoNeedsValue) && (world.legs = 0))
          })
          return asProgram(Fanout.atomic(Effect.orDie(Effect.andThen(Fanout.call(Book), Paid.await))), [Book])
        },
        signals,
        invariant: ({ legs }, _exit, { isStopped, looseEnds }) => !isStopped || legs === 0 || looseEnds.length > 0
      },
      { ...quiet, ...options }
    )
  const lateLanding = ["Program.stop before late book #1"]
  const failedProbe = ["Program.stop after slow book #1", "failure of probe of book #1"]

  it.effect("fails if its undo needs the value", () =>
    Effect.map(Effect.flip(sweepBooking(true)), ({ message }) =>
      assert.match(message, /check: the undo of `book` ran .* its value was None/)
    )
  )

  it.effect.each([[lateLanding], [failedProbe]])("loses that value after %j", ([only]) =>
    Effect.map(Effect.flip(sweepBooking(true, { only: only! })), ({ reason }) =>
      assert.strictEqual(reason._tag, "InvariantFailed")
    )
  )

  it.effect("passes both runs if its undo needs no value", () =>
    Effect.map(sweepBooking(false), ({ tried }) => assert.includeDeepMembers([...tried], [lateLanding, failedProbe]))
  )
})

describe.each(["a Program", "a job"])("%s that reminds until it is paid", (form) => {
  const sweepReminders = (
    { every, atMost = Infinity }: { readonly every: `${number} ${"days" | "minutes"}`; readonly atMost?: number },
    invariant: (reminders: number, exit: Exit.Exit<unknown, unknown>) => boolean
  ) =>
    Sweep.everyFault<{ reminders: number }, unknown, unknown, never, never, any, never, never, number, any>(
      {
        setup: Effect.sync(() => ({ reminders: 0 })),
        start: (world) => {
          const handler = () =>
            Effect.sync(() => {
              world.reminders++
            })
          const Remind = Tool.make("remind", { contract: Contract.idempotent, handler })
          const remind = Effect.gen(function* () {
            for (let sent = 0; sent < atMost; sent++) {
              yield* Fanout.call(Remind)
              if (Option.isSome(yield* Effect.timeoutOption(Paid.await, every))) return
            }
          })
          return form === "a job" ? remind : asProgram(remind)
        },
        signals,
        invariant: ({ reminders }, exit) => invariant(reminders, exit)
      },
      { ...quiet, only: ["loss of signal paid #1"] }
    )

  it.effect("is judged after a month without the signal, and the summary names the wait", () =>
    Effect.map(
      sweepReminders(
        { every: "1 days" },
        (reminders, exit) => reminders > 29 && reminders < 33 && Exit.isFailure(exit)
      ),
      ({ summary }) =>
        assert.match(summary, /a run was cut short: the job still waits for the signal "paid" after 3\d days/)
    )
  )

  it.effect("names the wait in the report of a failure too", () =>
    Effect.map(Effect.flip(sweepReminders({ every: "2 days" }, (reminders) => reminders < 10)), ({ message }) =>
      assert.match(message, /the job still waits for the signal "paid" after 5\d days/)
    )
  )

  it.effect("runs to its end if it gives up after a year", () =>
    Effect.map(
      sweepReminders({ every: "30 days", atMost: 12 }, (reminders, exit) => reminders === 12 && Exit.isSuccess(exit)),
      ({ summary }) => assert.notInclude(summary, "cut short")
    )
  )
})

it.effect("a Program that sleeps for ever fails its sweep, which says so", () =>
  Effect.gen(function* () {
    const Ping = Tool.make("ping", { contract: Contract.readOnly, handler: () => Effect.void })
    const start = () => asProgram(Effect.andThen(Fanout.call(Ping), Effect.forever(Effect.sleep("1 day"))))
    const sweep = Sweep.everyFault({ setup: Effect.void, start, invariant: () => true }, quiet)
    const { message, reason } = yield* Effect.flip(sweep)
    assert.strictEqual(reason._tag, "Hung")
    assert.match(message, /^the job still sleeps after \d+ days/)
  })
)

describe("a payment without its idempotency key", () => {
  const sweep = Sweep.everyFault(
    {
      setup: Effect.sync(() => ({ charged: 0 })),
      start: (bank) => {
        const Leg = Schema.Struct({ leg: Schema.Int })
        const Quote = Tool.make("quote", { parameters: Leg, contract: Contract.readOnly, handler: () => Effect.void })
        const Label = Tool.make("label", { parameters: Leg, contract: Contract.idempotent, handler: () => Effect.void })
        const Charge = Tool.make("charge", {
          contract: Contract.make({ effect: "additive", repeat: "keyed" }),
          handler: () =>
            Effect.sync(() => {
              bank.charged++
            }),
          compensate: () =>
            Effect.sync(() => {
              bank.charged--
            })
        })
        const prepareLeg = (leg: number) => Effect.andThen(Fanout.call(Quote, { leg }), Fanout.call(Label, { leg }))
        const askForQuotes = Effect.forEach(Arr.range(1, 40), (leg) => Fanout.call(Quote, { leg }))
        const ship = Effect.all([Fanout.call(Charge), askForQuotes, Effect.fail("no carrier")])
        return Effect.all([
          prepareLeg(0),
          Effect.ignore(Fanout.atomic(ship)),
          Effect.forEach(Arr.range(1, 9), prepareLeg)
        ])
      },
      invariant: ({ charged }) => charged <= 0
    },
    quiet
  )

  it.effect("gets the only hint, and its refund stays in a long report", () =>
    Effect.map(Effect.flip(sweep), ({ message }) => {
      const hints = message.split("\n").filter((line) => line.startsWith("check:"))
      assert.lengthOf(hints, 1, message)
      assert.include(hints[0], "`charge` ran twice with one idempotency key")
      assert.match(message, /… \d+ more\n +the undo of `charge` began/)
    })
  )
})
