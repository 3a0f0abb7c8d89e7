import { assert, expect, it } from "@effect/vitest"
import { call, contract, InboxError, inboxOf, openLog, run, tool } from "@toolscope/promise"
import { z } from "zod"

class Declined extends Error {}

const paying = (error: Error) =>
  tool({
    name: "pay",
    contract: { ...contract.irreversible, isAnswer: (error) => error instanceof Declined },
    execute: () => Promise.reject(error)
  })

it("lists a lost answer, and a declined card only on request", async () => {
  await using log = await openLog()
  for (const [id, pay] of Object.entries({ a: paying(new Declined()), b: paying(new Error("hung up")) }))
    await run(call(pay), { tools: [pay], session: { id, log } })
  const inbox = inboxOf(log)
  const { items } = await inbox.list()
  assert.deepStrictEqual(
    items.map(({ error, session }) => [session, error]),
    [["b", "rejected: Error: hung up"]]
  )
  assert.strictEqual((await inbox.list({ kinds: ["error"] })).items[0]!.session, "a")

  const { id } = items[0]!
  await inbox.close(id, "happened", { by: "Ada" })
  assert.strictEqual((await inbox.get(id)).closed!.by, "Ada")
  const second: unknown = await inbox.retry(id).catch((error: unknown) => error)
  assert.instanceOf(second, InboxError)
  assert.deepInclude(second.reason, { _tag: "AlreadyClosed", id })
  await expect(inbox.list({ kind: "doubt" } as never)).rejects.toThrow('list(): unknown option "kind"')
})

it("shares the result with which a person has closed a payment, if the tool's schema accepts it", async () => {
  for (const [result, value] of [
    [{ receipt: "r1" }, { receipt: "r1" }] as const,
    [{ receipt: 1 }, undefined] as const
  ]) {
    await using log = await openLog()
    let charges = 0
    const pay = tool({
      name: "pay",
      parameters: z.object({ order: z.number() }),
      result: z.object({ receipt: z.string() }),
      contract: contract.once(["order"]),
      execute: () => Promise.reject(new Error(`charge ${++charges} hung up`))
    })
    const request = (id: string) => run(call(pay, { order: 7 }), { tools: [pay], session: { id, log } })
    await request("a")
    const inbox = inboxOf(log)
    await inbox.close((await inbox.list()).items[0]!.id, "happened", { result })
    assert.deepStrictEqual([(await request("b")).calls[0]?.value, charges], [value, 1])
  }
})

it("tells a person until its signal aborts", async () => {
  await using log = await openLog()
  const pay = paying(new Error("hung up"))
  await run(call(pay), { tools: [pay], session: { id: "a", log } })
  const stop = new AbortController()
  await inboxOf(log).work({ tools: [], signal: stop.signal, onPerson: ({ why }) => stop.abort(why) })
  assert.strictEqual(stop.signal.reason, "its contract has no probe")
  await expect(inboxOf(log).work({ tools: [], undoFor: "soon" as never })).rejects.toThrow("undoFor must be a duration")
})
