import { assert, expect, it } from "@effect/vitest"
import { call, contract, InboxError, inboxOf, openLog, run, tool } from "@toolscope/promise"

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

it("tells a person until its signal aborts", async () => {
  await using log = await openLog()
  const pay = paying(new Error("hung up"))
  await run(call(pay), { tools: [pay], session: { id: "a", log } })
  const stop = new AbortController()
  await inboxOf(log).work({ tools: [], signal: stop.signal, onPerson: ({ why }) => stop.abort(why) })
  assert.strictEqual(stop.signal.reason, "its contract has no probe")
  await expect(inboxOf(log).work({ tools: [], undoFor: "soon" as never })).rejects.toThrow("undoFor must be a duration")
})
