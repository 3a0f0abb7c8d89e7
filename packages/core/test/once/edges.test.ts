/**
 * `once` with tries that must stay apart, findings that reach only some tries, and secrets inside other values.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Redacted, Schema } from "effect"
import * as z from "zod"
import { Contract, Fanout, Inbox, Log, Session, Tool } from "../../src/index.ts"
import { makeBank, sleep } from "./bank.ts"

const merging = { repeat: "keyed", mergeTries: true } as const
const busy = { status: 429 }
const parameters = Schema.Struct({ order: Schema.Number })

describe("a try stands for no earlier one", () => {
  it("if it was left behind", async () => {
    const { entries, job } = makeBank()
    for (const request of [Effect.never, Effect.uninterruptible(Effect.sleep("1 minute"))]) {
      const Pay = Tool.make("pay", { parameters, contract: Contract.once(["order"], merging), handler: () => request })
      await job(Fanout.call(Pay, { order: 7 }, { timeout: 100 }))
    }
    assert.lengthOf(await entries(), 2)
    await sleep(60_000)
  })

  it("if it has several changes in doubt", async () => {
    const { entries, job } = makeBank()
    const lose = () => sleep(50).then(() => Promise.reject(Object.assign(new Error("lost"), { status: 502 })))
    const Pay = Tool.fromPromise("pay", {
      parameters,
      contract: Contract.once(["order"], { ...merging, commit: "marked" }),
      execute: (_, { commit }) => Promise.all([commit(lose), commit(lose)])
    })
    for (const _ of [1, 2]) await job(Fanout.call(Pay, { order: 7 }))
    assert.lengthOf(await entries(), 4)
  })
})

describe("of two equal tries", () => {
  const tryTwice = async (mergeTries: boolean) => {
    const bank = makeBank({ ...merging, mergeTries }, [busy, busy])
    const fail = async (session: string) => {
      await bank.pay(session)
      return (await bank.entries()).find((entry) => entry.session === session)!.id
    }
    const listed = async () => (await bank.entries()).map(({ id }) => id)
    return { ...bank, listed, older: await fail("north/1"), newer: await fail("south/1") }
  }

  it("a finding closes only the one below its prefix", async () => {
    const { listed, log, newer, older, run } = await tryTwice(false)
    await run(Inbox.close(log, newer, "notHappened", { prefix: "south/" }))
    assert.deepStrictEqual(await listed(), [older])
  })

  it("one that a person has closed refuses a second closing, also after a finding on the other", async () => {
    const { log, newer, older, run } = await tryTwice(false)
    await run(Inbox.close(log, newer, "happened", { prefix: "south/", by: "Ada" }))
    assert.isObject(await run(Inbox.close(log, older, "happened")))
    assert.include(await run(Inbox.close(log, newer, "happened")), "by Ada")
  })

  it("the merged one is listed again when it refuses a call", async () => {
    const { call, job, listed, log, newer, older, run } = await tryTwice(true)
    await run(Inbox.close(log, newer, "notHappened", { prefix: "south/" }))
    assert.isEmpty(await listed())
    assert.include(await job(call({ cents: 1 })), "may already have happened")
    assert.deepStrictEqual(await listed(), [older])
  })

  it("the newer one has its own alert if the older one was closed while it ran", async () => {
    const { close, log, pay, Pay } = makeBank(merging, [busy, busy])
    const alerts: Array<string> = []
    const onPerson = ({ session }: Inbox.Entry) => Effect.sync(() => alerts.push(session))
    const worker = Effect.runFork(Inbox.work(log, [Pay], { onPerson }))
    await pay("older")
    await sleep(60_000)
    await Promise.all([pay("newer"), sleep(25).then(() => close("notHappened"))])
    await sleep(60_000)
    await Effect.runPromise(Fiber.interrupt(worker))
    assert.deepStrictEqual(alerts, ["older", "newer"])
  })
})

it.each([
  ["sends its old key again if a person has ruled the write out", true],
  ["does not send its old key again while the write is in doubt", false]
])("a day after a crash, a job %s", async (_, isRuledOut) => {
  const before = makeBank({ repeat: "keyed" }, ["losesRequest"])
  const after = makeBank({ repeat: "keyed" })
  // the log in memory notices a crash only inside a scope
  const pay = ({ call, job }: typeof before) => job(Fanout.atomic(call({}, { final: true })), "job")
  const [ticks] = await Promise.all([sleep(25).then(() => Effect.runPromise(before.log.read("job"))), pay(before)])
  ticks.forEach((await Effect.runPromise(after.log.open("job"))).append)
  await sleep(25 * 3_600_000)
  if (isRuledOut) await after.close("notHappened")
  assert.include(await pay(after), isRuledOut ? "receipt 1" : "keyLasts")
  assert.strictEqual(after.requests(), Number(isRuledOut))
})

it.live.each<readonly [string, (n: number) => unknown]>([
  ["a secret date", (n) => Redacted.make(new Date(n))],
  ["a secret in a Map", (n) => new Map([["account", Redacted.make(n)]])],
  ["a secret in a Set", (n) => new Set([Redacted.make(n)])]
])("an identity that differs only in %s shares no receipt", ([_, tenantOf]) =>
  Effect.gen(function* () {
    const log = Log.memory()
    let charges = 0
    const Pay = Tool.fromPromise("pay", {
      parameters: z.object({ tenant: z.unknown(), order: z.number() }),
      contract: Contract.once(["tenant", "order"]),
      execute: async () => ++charges
    })
    const pay = (id: string, n: number) => Session.run(Fanout.call(Pay, { tenant: tenantOf(n), order: 7 }), { id, log })
    assert.deepStrictEqual([yield* pay("first", 1), yield* pay("again", 1)], [1, 1])
    assert.include((yield* Effect.flip(pay("other", 2))).message, "only in bytes or secrets")
  })
)
