/**
 * Two requests of one service that concern the same session, for example after a double click.
 */
import { assert, describe, it } from "@effect/vitest"
import { call, contract, openLog, runSession, type RunSessionOptions, tool } from "@toolscope/promise"
import { EventEmitter, once } from "node:events"
import { noUnhandled } from "./asking.ts"

noUnhandled()

/** Starts a first request, and returns once its payment is under way. */
const paying = async () => {
  const bank = new EventEmitter()
  let payments = 0
  const execute = async () => {
    const receipt = once(bank, "receipt")
    bank.emit("paying", ++payments)
    await receipt
    return payments
  }
  const pay = tool({ name: "pay", contract: contract.irreversible, execute })
  const options = { id: "s", log: await openLog(), tools: [pay] } as const
  const request = (more: Partial<RunSessionOptions> = {}) =>
    runSession(async ({ run }) => (await run(call(pay))).value, { ...options, ...more })
  const hasBegun = once(bank, "paying")
  const first = request()
  await hasBegun
  return { first, request, finish: () => bank.emit("receipt") }
}

describe("a second request with the same id", () => {
  it("a second request gets the result of the first", async () => {
    const { finish, first, request } = await paying()
    const second = request()
    finish()
    assert.deepStrictEqual(await Promise.all([first, second]), [1, 1])
  })

  it("a request that is aborted while it waits rejects at once, and leaves the session alone", async () => {
    const { finish, first, request } = await paying()
    const stop = new AbortController()
    const second = request({ signal: stop.signal })
    stop.abort("gone")
    assert.strictEqual(await second.catch((reason: unknown) => reason), "gone")
    finish()
    assert.deepStrictEqual([await first, await request()], [1, 1])
  })

  it("a misspelled value is refused before it takes the session over", async () => {
    const { finish, first, request } = await paying()
    const error = await request({ ifRunning: "waits" as never }).catch(String)
    assert.strictEqual(error, 'TypeError: runSession(): ifRunning must be "takeOver" or "wait", got "waits"')
    finish()
    assert.strictEqual(await first, 1)
  })
})
