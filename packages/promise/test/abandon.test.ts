/**
 * A caller who gets no answer keeps no `atomic`, even if that had succeeded while a loser was still draining.
 */
import { atomic, call, contract, firstSuccess, openLog, openSession, run, runSession, tool } from "@toolscope/promise"
import { setTimeout as sleep } from "node:timers/promises"
import { assert, describe, it } from "vitest"

/** The caller leaves while the loser drains. */
const hotel = () => {
  const state = { rooms: 0 }
  const leaving = new AbortController()
  const book = tool({
    name: "book",
    contract: { effect: "additive", compensate: () => state.rooms-- },
    execute: () => ++state.rooms
  })
  const search = tool({
    name: "search",
    contract: contract.readOnly,
    execute: async (_, { signal }) => {
      await new Promise((resolve) => signal.addEventListener("abort", resolve))
      await sleep(1)
      leaving.abort("the client has gone")
      await sleep(10)
      throw signal.reason
    }
  })
  const plan = firstSuccess([atomic(call(book)), call(search)])
  return { state, plan, tools: [book, search], left: leaving.signal }
}

type Hotel = ReturnType<typeof hotel>
type Signals = { readonly signal?: AbortSignal; readonly abandon?: AbortSignal }

const entries = {
  run: ({ plan, tools }: Hotel, signals: Signals) => run(plan, { tools, ...signals }),
  "a stored run": async ({ plan, tools }: Hotel, signals: Signals) =>
    run(plan, { tools, session: { id: "s", log: await openLog() }, ...signals }),
  "a session": async ({ plan, tools }: Hotel, signals: Signals) => {
    await using session = await openSession({ tools })
    return await session.fanout(plan, signals)
  }
}

for (const [name, start] of Object.entries(entries))
  describe(name, () => {
    it("undoes the booking after `abandon`, and reports that", async () => {
      const world = hotel()
      const report = await start(world, { abandon: world.left })
      assert.deepStrictEqual([report.status, world.state.rooms], ["interrupted", 0])
    })

    it("keeps the booking after `signal`, because the caller gets the report", async () => {
      const world = hotel()
      const report = await start(world, { signal: world.left })
      assert.deepStrictEqual([report.status, world.state.rooms], ["succeeded", 1])
    })
  })

it("a stored run that was abandoned has the same report when it is opened again", async () => {
  const { left, plan, state, tools } = hotel()
  const session = { id: "s", log: await openLog() }
  await run(plan, { tools, session, abandon: left })
  assert.deepStrictEqual([(await run(plan, { tools, session })).status, state.rooms], ["interrupted", 0])
})

it("`runSession` rejects after an abort, and so undoes the booking", async () => {
  const { left, plan, state, tools } = hotel()
  const ended = runSession((session) => session.run(plan), { id: "s", log: await openLog(), tools, signal: left })
  assert.deepStrictEqual([await ended.catch((error: unknown) => error), state.rooms], ["the client has gone", 0])
})
