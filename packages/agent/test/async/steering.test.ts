/**
 * Messages to a running job, with and without `steerable`.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent } from "@toolscope/agent"
import { Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import { lastRequest } from "./chatting.ts"
import { call, helper, type Step, stop, World } from "./world.ts"

const setUp = (tools: (w: World) => any, steps: (w: World) => ReadonlyArray<Step>, options: object = {}) => {
  const [w, log, warnings] = [new World(), Log.memory(), new Array<string>()]
  const logger = Logger.layer([Logger.make(({ message }) => void warnings.push(String(message)))])
  const job = (more: object = {}) => {
    const Scout = Agent.make("scout", { tools: tools(w), steerable: true, ...options, ...more })
    const run = Effect.provide(Scout.run("To Lyon"), w.model(...steps(w))) as Effect.Effect<string, unknown>
    return Effect.provide(Session.run(run, { id: "job", log, onInterrupt: "handOver" }), logger)
  }
  const send = (seconds: number, text: string, options?: object) =>
    Effect.delay(Agent.send(log, "job", text, options), seconds * 1_000)
  const run = async (...sends: ReadonlyArray<Effect.Effect<unknown, unknown>>) =>
    (await Effect.runPromise(Effect.all([job(), ...sends], { concurrency: "unbounded" })))[0]
  return { w, job, send, run, warnings }
}

const search = (w: World) => [w.read("search", 30)]
const city = (w: World) => () => ({ text: lastRequest(w).includes("Lille") ? "Lille." : "Lyon.", after: 5_000 })
const searching = (w: World) => [[call("search")], city(w)]

describe("a steerable job", () => {
  it("reads a message with its next results, and a replay asks nobody", async () => {
    const { run, send, w, warnings } = setUp(search, searching)
    assert.deepStrictEqual([await run(send(10, "To Lille")), await run()], ["Lille.", "Lille."])
    assert.match(lastRequest(w), /search: fine.*To Lille/)
    assert.deepStrictEqual([w.requests.length, warnings], [2, []])
  })

  it("stops its calls for a message with stop: true", async () => {
    const { run, send, w } = setUp(search, searching)
    assert.strictEqual(await run(send(10, "To Lille", { stop: true })), "Lille.")
    assert.strictEqual(w.known.results.get("search").outcome, "Cancelled")
  })

  it("ends a wait for a message, and lets the call run on", async () => {
    const steps = (w: World) => [
      [call("search")],
      () => (lastRequest(w).includes("Lille") ? [stop("search")] : undefined)
    ]
    const { run, send, w } = setUp(search, steps, { asyncAfter: "2 seconds" })
    await run(send(10, "To Lille"))
    assert.include(w.told("search"), "you stopped this call")
  })

  it("answers a message that arrives during its last answer, even in its last turn", async () => {
    const { run, send, w } = setUp(search, (w) => [city(w)], { maxTurns: 1 })
    assert.deepStrictEqual([await run(send(2, "To Lille")), await run(), w.requests.length], ["Lille.", "Lille.", 2])
  })

  it("does not answer again for a repeated message", async () => {
    const { run, send, w } = setUp(search, searching)
    await run(send(10, "To Lille", { key: "m" }), send(33, "To Lille", { key: "m" }))
    assert.lengthOf(w.requests, 2)
  })

  it("is not reopened by a message after its end", async () => {
    const { run, send, w } = setUp(search, (w) => [city(w)])
    assert.deepStrictEqual([await run(send(60, "To Lille")), await run(), w.requests.length], ["Lyon.", "Lyon.", 1])
  })

  it("reads a message that came during a graceful shutdown", async () => {
    const { job, run, send } = setUp(search, (w) => [city(w)])
    await Effect.runPromise(Effect.all([Effect.timeoutOption(job(), 2_000), send(3, "To Lille")], { concurrency: 2 }))
    assert.strictEqual(await run(), "Lille.")
  })

  it("keeps its messages from a steerable agent in a tool", async () => {
    const tools = (w: World) => [helper(search(w), 1, [call("search")], "helper", { steerable: true })]
    const { run, send } = setUp(tools, (w) => [[call("helper")], city(w)])
    assert.strictEqual(await run(send(10, "To Lille")), "Lille.")
  })

  it("keeps the answer that it gave before a deploy added the option", async () => {
    const { job, run, send, w } = setUp(search, searching)
    await Effect.runPromise(Effect.andThen(send(0, "To Lille"), job({ steerable: false })))
    assert.deepStrictEqual([await run(), w.requests.length], ["Lyon.", 2])
  })
})

describe("a job without the option", () => {
  it("refuses a message while it works, and after its end", async () => {
    const { run, send, warnings } = setUp(search, searching, { steerable: false })
    const refused = Effect.map(Effect.flip(send(10, "To Lille")), ({ message }) =>
      assert.include(message, "steerable: true")
    )
    assert.deepStrictEqual([await run(refused), warnings], ["Lyon.", []])
    await Effect.runPromise(refused)
  })

  it("warns if it ends without reading a message that came before its start", async () => {
    const { run, send, warnings } = setUp(search, searching, { steerable: false })
    await Effect.runPromise(send(0, "To Lille"))
    assert.strictEqual(await run(), "Lyon.")
    assert.match(warnings.join(), /without reading a message.*steerable: true/)
  })

  it("does not warn otherwise", async () => {
    const { run, warnings } = setUp(search, searching, { steerable: false })
    assert.deepStrictEqual([await run(), warnings], ["Lyon.", []])
  })
})
