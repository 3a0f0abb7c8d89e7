/**
 * Two requests of one service that concern the same session, for example after a double click.
 */
import { assert, describe, it } from "@effect/vitest"
import {
  call,
  contract,
  openLog,
  runSession,
  type RunSessionOptions,
  type SessionContext,
  tool,
  unwrap
} from "@toolscope/promise"
import { EventEmitter, once } from "node:events"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { noUnhandled } from "./asking.ts"

noUnhandled()

/** Starts a first request, and returns once its payment is under way. */
const paying = async (log?: RunSessionOptions["log"]) => {
  const bank = new EventEmitter()
  let payments = 0
  const execute = async () => {
    const receipt = once(bank, "receipt")
    bank.emit("paying", ++payments)
    await receipt
    return payments
  }
  const pay = tool({ name: "pay", contract: contract.irreversible, execute })
  const options = { id: "s", log: log ?? (await openLog()), tools: [pay] } as const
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

  it("a request that is aborted while it waits for another log of the file leaves the session alone", async () => {
    const folder = mkdtempSync(join(tmpdir(), "toolscope-parallel-"))
    await using log = await openLog(join(folder, "log.db"))
    await using otherLog = await openLog(join(folder, "log.db"))
    const { finish, first, request } = await paying(log)
    const stop = new AbortController()
    setTimeout(() => stop.abort("gone"), 300)
    assert.strictEqual(await request({ log: otherLog, signal: stop.signal }).catch(String), "gone")
    finish()
    assert.strictEqual(await first, 1)
    rmSync(folder, { recursive: true })
  })

  it("a misspelled value is refused before it takes the session over", async () => {
    const { finish, first, request } = await paying()
    const error = await request({ ifRunning: "waits" as never }).catch(String)
    assert.strictEqual(error, 'TypeError: runSession(): ifRunning must be "takeOver" or "wait", got "waits"')
    finish()
    assert.strictEqual(await first, 1)
  })
})

describe("a run of the id of a job around it", () => {
  const places = ["the job", "a step", "a tool", "a job between them"] as const
  const makeJob = async (place: (typeof places)[number], startInner: (inner: () => Promise<string>) => unknown) => {
    const log = await openLog()
    let hasStarted = false
    const start = async () => {
      if (hasStarted) return
      hasStarted = true
      await startInner(request)
    }
    const brew = tool({ name: "brew", contract: contract.readOnly, execute: start })
    const job = async ({ run, step }: SessionContext) => {
      if (place === "a step") await step("brew", start)
      else if (place === "a tool") unwrap(await run(call(brew)))
      else await (place === "the job" ? start() : runSession(start, { id: "leaves", log, tools: [] }))
      return "brewed"
    }
    const request = (): Promise<string> => runSession(job, { id: "tea", log, tools: [brew] })
    return request
  }

  it.each(places)("is refused if %s awaits it", async (place) => {
    const request = await makeJob(place, (inner) => inner())
    assert.include(await request().catch(String), "runSession(): job tea waits for itself")
  })

  it.each(places)("runs next if %s only starts it", async (place) => {
    let follower: Promise<string> | undefined
    const request = await makeJob(place, (inner) => void (follower = inner()))
    assert.deepStrictEqual([await request(), await follower], ["brewed", "brewed"])
  })
})
