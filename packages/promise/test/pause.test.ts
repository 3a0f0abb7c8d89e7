/**
 * `pause` and `busy` in the context of a tool.
 */
import { assert, describe, it } from "@effect/vitest"
import { answer, call, contract, openLog, run, runSession, SuspendedError, tool } from "@toolscope/promise"
import { setTimeout as sleep } from "node:timers/promises"
import { agent, noUnhandled, room } from "./asking.ts"

noUnhandled()

const stored = async (execute: Parameters<typeof agent>[0]) => {
  const looked: Array<string> = []
  const look = tool({ name: "look", contract: contract.readOnly, execute: () => looked.push("looked") })
  const [host, log] = [agent(execute, contract.readOnly, "host"), await openLog()]
  const options = { id: "s", log, tools: [host, look] }
  const next = () => runSession(async ({ run }) => (await run(call(host, {}))).value, options)
  const suspended: unknown = await next().catch((error: unknown) => error)
  assert(suspended instanceof SuspendedError, String(suspended))
  return { looked, answered: () => answer(log, "s", suspended.questions[0]!.id, 204).then(next) }
}

describe("pause", () => {
  it("lets the session suspend, and is stopped with its tool", async () => {
    const { answered } = await stored(({ ask, pause }) => Promise.race([ask(room), pause("1 day")]))
    assert.strictEqual(await answered(), 204)
  })

  it("resolves with false when its signal aborts, and with true when its time is up", async () => {
    const { answered } = await stored(async ({ ask, pause }) => {
      const done = new AbortController()
      const first = await pause(1)
      const asked = ask(room).then(() => done.abort())
      return [first, (await Promise.all([pause("1 day", { signal: done.signal }), asked]))[0]]
    })
    assert.deepStrictEqual(await answered(), [true, false])
  })

  it("names a wrong argument", async () => {
    const wrong = agent(({ busy, pause }) =>
      Promise.all([pause("soon" as never), pause(undefined as never), busy(3 as never)].map((one) => one.catch(String)))
    )
    const { value } = await run(call(wrong, {}), { tools: [wrong] })
    assert.match(
      String(value),
      /pause\(\): duration must be .*pause\(\): duration must be .*busy\(\): the work must be/
    )
  })
})

describe("busy", () => {
  it("lets the work beside a question reach its call before the session suspends", async () => {
    const { answered, looked } = await stored(async ({ ask, busy, fanout }) => {
      const work = async () => {
        for (let i = 0; i < 2; i++) await busy(() => sleep(15)).then(() => fanout({ call: "look" }))
      }
      return (await Promise.all([ask(room), work()]))[0]
    })
    assert.lengthOf(looked, 2)
    assert.deepStrictEqual([await answered(), looked.length], [204, 2])
  })

  it("does so without a log too", async () => {
    const look = tool({ name: "look", contract: contract.readOnly, execute: () => looked++ })
    let looked = 0
    const host = agent(async ({ ask, busy, fanout }) => {
      const work = async () => {
        for (let i = 0; i < 2; i++) await busy(() => sleep(15)).then(() => fanout(call(look, {})))
      }
      await Promise.all([ask(room), work()])
    })
    const { status } = await run(call(host, {}), { tools: [host, look] })
    assert.deepStrictEqual([status, looked], ["suspended", 2])
  })
})
