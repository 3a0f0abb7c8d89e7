/**
 * A keyed write without `once`: when its retry is sent, and when its key is too old for that.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Schedule } from "effect"
import { Contract, Fanout, Inbox, Log, Session, Tool } from "../../src/index.ts"
import { sleep } from "../once/bank.ts"

const hour = 3_600_000

/** Its first `failures` requests meet a 502, and charge nothing. */
const makeBank = (fields: Partial<Contract.Acting>, failures = 1, log = Log.memory()) => {
  const sentAt: Array<number> = []
  const charge = async () => {
    const isLost = sentAt.push(Date.now()) <= failures
    await sleep(50)
    return isLost ? Promise.reject(Object.assign(new Error("Bad gateway"), { status: 502 })) : "receipt"
  }
  const Pay = Tool.fromPromise("pay", {
    contract: Contract.request({ repeat: "keyed", ...fields }),
    execute: (_, { commit }) => (fields.commit === "marked" ? commit(charge) : charge())
  })
  const pay = (retry?: Tool.Retry<unknown>) =>
    Session.run(Fanout.atomic(Fanout.call(Pay, {}, { final: true, ...(retry && { retry }) })), { id: "job", log })
  const entries = async () => (await Effect.runPromise(Inbox.list(log))).items
  return { entries, log, sentAt, pay: (retry?: Tool.Retry<unknown>) => Effect.runPromise(pay(retry)).catch(String) }
}

describe.each(["atStart", "marked"] as const)("a keyed retry (commit: %s)", (commit) => {
  it.each([
    [23, {}, 2],
    [25, {}, 1],
    [1, { keyLasts: "30 minutes" }, 1],
    [72, { keyLasts: Infinity }, 2]
  ] as const)("after %d hours with %o makes %d requests", async (hours, fields, requests) => {
    const bank = makeBank({ commit, ...fields })
    await bank.pay(Schedule.spaced(hours * hour))
    const entries = (await bank.entries()).map(({ error }) => error!.includes("keyLasts"))
    assert.deepStrictEqual([bank.sentAt.length, entries], [requests, requests === 1 ? [true] : []])
  })

  it("does not wait for the second answer of its probe", async () => {
    const bank = makeBank({ commit, probe: () => Effect.succeed(false) })
    assert.strictEqual(await bank.pay(1), "receipt")
    assert.isBelow(bank.sentAt[1]! - bank.sentAt[0]!, 1_000)
  })

  it("waits for that answer after its last try, and leaves the first one to the inbox's worker", async () => {
    let probes = 0
    const bank = makeBank({ commit, probe: () => Effect.sync(() => (probes++, false)) }, 2)
    await bank.pay(1)
    const owners = (await bank.entries()).map(({ owner }) => owner)
    assert.deepStrictEqual([bank.sentAt.length, probes, owners], [2, 3, ["runtime"]])
  })
})

it.each([
  ["sends its old key again if a person has ruled the write out", true],
  ["does not send its old key again while the write is in doubt", false]
])("a day after a crash, a job %s", async (_, isRuledOut) => {
  const [before, after] = [makeBank({}), makeBank({}, 0)]
  const [ticks] = await Promise.all([sleep(25).then(() => Effect.runPromise(before.log.read("job"))), before.pay()])
  ticks.forEach((await Effect.runPromise(after.log.open("job"))).append)
  await sleep(25 * hour)
  if (isRuledOut) await Effect.runPromise(Inbox.close(after.log, (await after.entries())[0]!.id, "notHappened"))
  assert.include(await after.pay(), isRuledOut ? "receipt" : "keyLasts")
  assert.lengthOf(after.sentAt, Number(isRuledOut))
})

it("keyLasts needs a key", () => {
  assert.throws(() => makeBank({ repeat: "never", keyLasts: "1 hour" }), /keyLasts needs a key/)
})
