/**
 * Async calls in jobs: deploys, and the stored format.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent } from "@toolscope/agent"
import { Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { readFileSync } from "node:fs"
import { goldenJob } from "./goldenJob.ts"
import { call, throwingAt, wait, World } from "./world.ts"

const asJob = (agent: Effect.Effect<any, any>, log: Log.Log) =>
  Effect.provideService(Session.resumable(agent, "job"), Log.Current, log)

describe("after a deploy", () => {
  const deploy = async (before: unknown, after: unknown, seconds: number) => {
    const [w, log] = [new World(), Log.memory()]
    const tools = [w.read("slow", 30), w.write("save", 1), w.read("rest", 30)]
    const job = (asyncAfter: unknown) =>
      asJob(w.agent(tools, [[call("slow")], [call("save")], [call("rest")]], { asyncAfter }), log)
    await Effect.runPromise(Effect.timeoutOption(job(before), seconds * 1_000))
    const end = await Effect.runPromise(job(after))
    assert.deepStrictEqual([end._tag, w.count("save"), w.told("slow")], ["Answered", 1, '"slow: fine"'])
    const requests = w.requests.length
    assert.deepStrictEqual((await Effect.runPromise(job(before))).history, end.history)
    assert.lengthOf(w.requests, requests)
    return w
  }

  it("the stored turns stay async without the option", () => deploy("2 seconds", undefined, 20))
  it("the stored turns stay as they were with the option", () => deploy(undefined, 0, 40))

  it("a job that a throw of beforeTurn has ended goes on, and knows what was stopped", async () => {
    const [w, log] = [new World(), Log.memory()]
    const job = (options: object) => {
      const Clerk = Agent.make("clerk", { tools: [w.write("save", 60)], asyncAfter: "2 seconds", ...options })
      return asJob(Effect.provide(Clerk.run("Go"), w.model([call("save")])) as Effect.Effect<any, any>, log)
    }
    const { reason } = await Effect.runPromise(Effect.flip(job({ beforeTurn: throwingAt(2) })))
    assert.deepStrictEqual([reason._tag, await Effect.runPromise(job({}))], ["ModelFailed", "Done."])
    assert.deepStrictEqual([w.ledger, w.known.results.get("save").outcome], [[], "Cancelled"])
  })

  it("a wait that was refused without the option stays refused after a roll-back", async () => {
    const [w, log] = [new World(), Log.memory()]
    const tools = [w.write("save", 1), w.read("rest", 60)]
    const job = (asyncAfter: unknown) =>
      asJob(w.agent(tools, [[wait("wait")], [call("save")], [call("rest")]], { asyncAfter }), log)
    await Effect.runPromise(Effect.timeoutOption(job(undefined), "10 seconds"))
    const end = await Effect.runPromise(job("2 seconds"))
    assert.deepStrictEqual([end._tag, w.count("save"), w.known.results.get("wait").outcome], ["Answered", 1, "Refused"])
  })

  it("a turn that was cut off before its limit can still become async", async () => {
    const w = await deploy("2 seconds", "2 seconds", 2)
    assert.include(JSON.stringify(w.requests[1]), "Running")
  })
})

describe("version 1 of the stored looks", () => {
  const open = (change = (text: string) => text) =>
    Effect.gen(function* () {
      const text = readFileSync(new URL("../golden/0.10.0/async.json", import.meta.url), "utf8")
      const log = Log.memory()
      JSON.parse(change(text)).forEach((yield* log.open("golden")).append)
      return log
    })

  it("replays its conversation, and finishes the call that still ran", async () => {
    const w = new World()
    const end = await Effect.runPromise(Effect.flatMap(open(), (log) => goldenJob(w, log)))
    assert.deepStrictEqual([end._tag, w.ledger], ["Answered", ["slow reads"]])
    assert.deepStrictEqual([w.told("mail"), w.told("slow")], ['"sent"', '"slow: fine"'])
    assert.include(w.told("old"), "you stopped this call")
    assert.include(w.told("again"), "is still running")
    assert.notInclude(JSON.stringify(end.history), "held back")
  })

  it("is the only one that this release continues", async () => {
    const w = new World()
    const later = open((text) => text.replaceAll(/"look": ?1/g, '"look":2'))
    const error = await Effect.runPromise(Effect.flip(Effect.flatMap(later, (log) => goldenJob(w, log))))
    assert.include(error.message, "a later release")
    assert.notInclude(w.ledger, "mail")
  })
})
