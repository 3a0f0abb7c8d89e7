/**
 * A deployment changes `repeat` for a tool whose handler pays in a child run, and whose call may be retried.
 */
import { assert, describe, it } from "@effect/vitest"
import { Attempt, Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { dyingLog, runProcess } from "../process.ts"

type Process = readonly [repeat: Contract.Acting["repeat"], ticks?: number]

/** Every order fails after its payment. Only a keyed version sends its key to the bank. */
const play = async (...processes: ReadonlyArray<Process>) => {
  const memory = Log.memory()
  const payments = new Set<unknown>()
  let orders = 0
  for (const [by, [repeat, ticks = Infinity]] of processes.entries()) {
    const { isAlive, log } = dyingLog(memory, ticks)
    const Pay = Tool.make("pay", {
      contract: Contract.make({ effect: "additive", repeat }),
      handler: () =>
        Effect.map(Attempt.current, ({ idempotencyKey }) => void payments.add(repeat === "keyed" ? idempotencyKey : {}))
    })
    const Order = Tool.make("order", {
      failure: Schema.String,
      contract: Contract.make({ effect: "additive", commit: "marked", repeat }),
      retry: 1,
      handler: () =>
        Effect.ignore(Fanout.run(Plan.call(Pay))).pipe(
          Effect.andThen(Effect.sleep(10)),
          Effect.andThen(Effect.sync(() => (orders += isAlive() ? 1 : 0))),
          Effect.andThen(Effect.fail("no receipt"))
        )
    })
    const run = Session.run(Fanout.run(Plan.settled(Plan.call(Order))), { id: "s", log })
    const { exit } = await runProcess(run, isAlive, undefined, by * 100_000)
    if (isAlive()) assert.strictEqual(exit!._tag, "Success")
  }
  return { orders, payments: payments.size }
}

describe("a retry of a handler that pays in a child run", () => {
  it("does not repeat a payment that sent no key, after whichever ticks its processes die", async () => {
    for (let first = 0; first < 10; first++)
      for (let second = 0; second < 14; second++) {
        const { payments } = await play(["never", first], ["keyed", second], ["keyed"])
        assert.isAtMost(payments, 1, `after ${first} and ${second} ticks`)
      }
  })

  it("does not repeat a payment after a rollback", async () => {
    for (let ticks = 0; ticks < 14; ticks++)
      assert.isAtMost((await play(["keyed", ticks], ["never"])).payments, 1, `after ${ticks} ticks`)
  })

  it("still runs if the old handler had begun no payment", async () => {
    for (let ticks = 0; ticks < 16; ticks++) {
      const { orders, payments } = await play(["never", 1], ["keyed", ticks], ["keyed"])
      assert.deepStrictEqual([orders >= 2, payments], [true, 1], `after ${ticks} ticks`)
    }
  })
})
