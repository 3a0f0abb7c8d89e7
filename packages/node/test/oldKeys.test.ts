/**
 * A key under `once` that grows too old while a guard holds its request back.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, Log, Session, Tool } from "@toolscope/core"
import { Effect, Schedule, Schema } from "effect"
import { RateLimit } from "../src/index.ts"

const hourly = () => RateLimit.tool({ key: crypto.randomUUID(), limit: 1, window: "1 hour", maxWait: "2 hours" })

/** Each lets the first request pass, and holds the second for an hour. */
const guards = {
  "a rate limit": <T extends Tool.Any>(tool: T): T => hourly()(tool),
  "a rate limit behind a guard": <T extends Tool.Any>(tool: T): T => Tool.guarded(hourly()(tool), (reach) => reach),
  "a queue": <T extends Tool.Any>(tool: T): T => {
    let ahead = 0
    return Tool.guarded(tool, (reach) => Effect.delay(reach, `${ahead++} hours`))
  }
}

describe.each(Object.entries(guards))("after an hour in %s", (_, guard) => {
  it.each([
    ["retry", "30 minutes", 1],
    ["new job", "30 minutes", 1],
    ["retry", "2 hours", 2],
    ["new job", "2 hours", 2]
  ] as const)("a %s whose key lasts %s leads to %d requests", async (repeat, keyLasts, expected) => {
    const log = Log.memory()
    let requests = 0
    const Pay = guard(
      Tool.fromPromise("pay", {
        contract: Contract.once(() => "order 7", { repeat: "keyed", keyLasts }),
        execute: async () => {
          if (++requests === 1) throw { status: 502 }
        }
      })
    )
    const options = { timeout: "3 hours", ...(repeat === "retry" && { retry: Schedule.recurs(1) }) } as const
    const job = (id: string) => Effect.runPromiseExit(Session.run(Fanout.call(Pay, undefined, options), { id, log }))
    const first = await job("first")
    const repeated = repeat === "retry" ? first : await job("second")
    assert.strictEqual(/NotRepeated/.test(JSON.stringify(repeated)), expected === 1)
    await job("last")
    const { items } = await Effect.runPromise(Inbox.list(log))
    assert.deepStrictEqual([requests, items.map(({ session }) => session)], [expected, expected === 1 ? ["first"] : []])
  })

  it("a first request is sent, however short its key lasts", async () => {
    const log = Log.memory()
    const contract = Contract.once(["order"], { repeat: "keyed", keyLasts: "1 minute" })
    const parameters = Schema.Struct({ order: Schema.String })
    const Pay = guard(Tool.make("pay", { contract, parameters, handler: () => Effect.succeed("paid") }))
    for (const order of ["7", "8"]) {
      const job = Session.run(Fanout.call(Pay, { order }, { timeout: "3 hours" }), { id: order, log })
      assert.strictEqual(await Effect.runPromise(job), "paid")
    }
  })
})
