/**
 * `once` after an outage: old keys, equal tries, quiet entries and late releases.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Schedule } from "effect"
import { Inbox } from "../../src/index.ts"
import { type Fault, makeBank, sleep } from "./bank.ts"

const hour = 3_600_000
const keyed = { repeat: "keyed" } as const
const busy = { status: 429 }

describe.each(["atStart", "marked"] as const)("a late retry (commit: %s)", (commit) => {
  it.each([
    ["losesResponse", 25, {}, 1],
    ["losesResponse", 1, { keyLasts: "30 minutes" }, 1],
    ["losesResponse", 23, {}, 2],
    ["losesResponse", 72, { keyLasts: Infinity }, 2],
    ["declines", 72, {}, 2]
  ] as const)("if the bank %s, after %d hours with %o, makes %d requests", async (fault, hours, more, requests) => {
    const bank = makeBank({ ...keyed, commit, ...more }, [fault])
    const job = () => bank.job(bank.call({}, { retry: Schedule.spaced(hours * hour) }), "late")
    assert.strictEqual(await job(), await job())
    const named = (await bank.entries()).map(({ error, kind }) => [kind, error!.includes("keyLasts")])
    assert.deepStrictEqual([bank.requests(), named], [requests, requests === 1 ? [["doubt", true]] : []])
  })

  it("counts the age of a borrowed key from its first request", async () => {
    const bank = makeBank({ ...keyed, commit }, ["losesResponse", busy])
    await bank.pay()
    await sleep(23 * hour)
    await bank.job(bank.call({}, { retry: Schedule.spaced(2 * hour) }))
    assert.strictEqual(bank.requests(), 2)
  })
})

it("lends a key only within keyLasts, also after a deploy has added a probe", async () => {
  for (const [keyLasts, requests] of [
    ["30 minutes", 0],
    [Infinity, 1]
  ] as const) {
    const before = makeBank(keyed, ["losesResponse"])
    await before.pay("first")
    await sleep(keyLasts === Infinity ? 72 * hour : hour)
    const after = makeBank({ ...keyed, keyLasts, canProbe: true }, [], before.log)
    await after.pay("second")
    assert.deepStrictEqual([...after.charges.keys()], [...before.charges.keys()].slice(0, requests))
  }
})

it.each([{ keyLasts: 0 }, { keyLasts: NaN }, { keyLasts: "soon" }, { mergeTries: "no" }, { probeSeesAll: 1 }])(
  "refuses %o",
  (wrong) => assert.throws(() => makeBank(wrong as never), `${Object.keys(wrong)[0]} must be`)
)

const afterTries = async (faults: ReadonlyArray<Fault>, more = {}) => {
  const bank = makeBank({ ...keyed, ...more }, [...faults])
  const ids: Array<string> = []
  for (const i of faults.keys()) {
    await bank.pay(`try-${i}`)
    const query = { session: `try-${i}`, kinds: ["doubt", "error"] } as const
    ids.push((await Effect.runPromise(Inbox.list(bank.log, query))).items[0]!.id)
  }
  return {
    ...bank,
    closeTry: (i: number, as: "happened" | "notHappened") => bank.run(Inbox.close(bank.log, ids[i]!, as)),
    listed: async () => (await bank.entries()).map(({ id }) => ids.indexOf(id)),
    payOtherwise: (owner?: string) => bank.job(bank.call({ cents: 1 }), undefined, owner)
  }
}

describe.each([false, true])("a finding (mergeTries: %s)", (mergeTries) => {
  it("on the newest try closes all equal ones, which then accept only that verdict", async () => {
    const bank = await afterTries([busy, busy, busy], { mergeTries })
    assert.deepStrictEqual(await bank.listed(), mergeTries ? [2] : [0, 1, 2])
    await bank.closeTry(2, "notHappened")
    assert.deepStrictEqual([await bank.listed(), await bank.payOtherwise()], [[], "receipt 4"])
    assert.isObject(await bank.closeTry(0, "notHappened"))
    assert.isString(await bank.closeTry(0, "happened"))
    assert.isString(await bank.closeTry(2, "notHappened"))
  })

  it("on a 429 leaves an earlier lost answer open", async () => {
    const bank = await afterTries(["losesResponse", busy], { mergeTries })
    await bank.closeTry(1, "notHappened")
    assert.include(await bank.payOtherwise(), "may already have happened")
    assert.deepStrictEqual([await bank.listed(), bank.charges.size], [[0], 1])
  })

  it.each([
    ["notHappened", [1]],
    ["happened", []]
  ] as const)("on an older try, as %s, leaves %j open", async (as, open) => {
    const bank = await afterTries(["losesRequest", "losesResponse"], { mergeTries })
    await bank.closeTry(0, as)
    await bank.payOtherwise()
    assert.deepStrictEqual([await bank.listed(), bank.charges.size], [[...open], 1])
  })

  it("is asked for by one alert for each row", async () => {
    const bank = makeBank({ ...keyed, mergeTries }, [busy, busy, busy])
    let alerts = 0
    const worker = Effect.runFork(Inbox.work(bank.log, [bank.Pay], { onPerson: () => Effect.sync(() => alerts++) }))
    for (const _ of [1, 2, 3]) await bank.pay().then(() => sleep(60_000))
    await Effect.runPromise(Fiber.interrupt(worker))
    assert.strictEqual(alerts, mergeTries ? 1 : 3)
  })

  it("is needed after a probe's no only once that has refused a call", async () => {
    const bank = await afterTries([busy, busy], { canProbe: true, mergeTries, landsWithin: 0 })
    assert.deepStrictEqual(await bank.listed(), [])
    assert.include(await bank.payOtherwise("bob"), "may already have happened")
    assert.deepStrictEqual(await bank.listed(), [1])
    await bank.closeTry(1, "notHappened")
    assert.strictEqual(await bank.payOtherwise("bob"), "receipt 3")
  })
})

it("a job ends only after its tries are merged, however slow its log is", async () => {
  const { log } = makeBank()
  const slow: typeof log = { ...log, post: (...given) => Effect.delay(log.post(...given), 500) }
  const bank = makeBank({ ...keyed, mergeTries: true }, [busy, busy], slow)
  await bank.pay().then(() => bank.pay())
  assert.lengthOf(await bank.entries(), 1)
})

it.each([
  [true, "losesRequest", 2],
  [true, "losesResponse", 1],
  [false, "losesRequest", 1]
] as const)(
  "with probeSeesAll: %s, if the bank %s, a colleague's call leads to %d requests",
  async (probeSeesAll, fault, requests) => {
    let isDown = true
    const probe = (): Effect.Effect<boolean, string> =>
      isDown ? Effect.fail("down") : Effect.succeed(fault === "losesResponse")
    const bank = makeBank({ ...keyed, probe, probeSeesAll }, [fault])
    await bank.pay()
    isDown = false
    assert.notStrictEqual(await bank.pay("colleague", "bob"), "receipt 1")
    assert.deepStrictEqual([bank.requests(), (await bank.entries()).length], [requests, probeSeesAll ? 0 : 1])
  }
)

it("a release with a request id frees only that write, whose entry shows it", async () => {
  const bank = makeBank(keyed, ["losesRequest"])
  const release = (requestId: string | undefined) =>
    bank.run(Inbox.release(bank.log, "pay", { order: 7 }, { requestId: requestId!, by: "webhook" }))
  await bank.pay()
  const { requestId } = (await bank.entries())[0]!
  assert.include(await release(undefined), "requestId must be a string")
  assert.deepStrictEqual([await release("another"), await release(requestId)], [false, true])
  assert.strictEqual((await bank.entries())[0]!.released?.by, "webhook")
  assert.deepStrictEqual(
    [await bank.pay(), await release(requestId), await bank.pay()],
    ["receipt 2", false, "receipt 2"]
  )
})

it("a log that denies every claim holds a call only until its timeout", async () => {
  const { log } = makeBank()
  let claims = 0
  const denying: typeof log = { ...log, post: (...given) => Effect.map(log.post(...given), () => ++claims > 100) }
  const bank = makeBank({}, [], denying)
  assert.include(await bank.job(bank.call({}, { timeout: "10 seconds" })), "has accepted no claim")
  assert.deepStrictEqual([bank.requests(), await bank.entries()], [0, []])
})
