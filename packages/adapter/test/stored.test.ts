/**
 * The option `log`. Each request gets a new adapter, as after a restart.
 */
import { assert, it } from "@effect/vitest"
import { inboxOf, openLog } from "@toolscope/promise"
import { type Options, Reply, type Request, Turns } from "../src/index.ts"

const contracts = { pay: "irreversible" } as const
const paying = (more: Partial<Request>): Request => ({
  ...{ conversation: "7", turn: {}, id: "a", tool: "pay", input: {}, run: async () => "paid" },
  ...more
})
const request = (options: Options, more: Partial<Request> = {}) =>
  new Turns("test", { contracts, ...options }).join(paying(more))

it("a paused call leaves no question and no doubt behind, and runs when its framework continues it", async () => {
  await using log = await openLog()
  assert.strictEqual((await request({ log }, { run: async () => new Reply("paused", null) })).outcome, "Suspended")
  assert.isEmpty((await inboxOf(log).list()).items)
  assert.strictEqual((await request({ log })).value, "paid")
})

it("a stop while the log opens starts nothing", async () => {
  await using log = await openLog(":memory:")
  const stop = new AbortController()
  const plan: Options["plan"] = ([call]) => (queueMicrotask(() => stop.abort()), call!.plan)
  assert.strictEqual((await request({ log, plan }, { signal: stop.signal })).outcome, "Skipped")
})

it("a stored turn uses the time that its conversation has left", async () => {
  await using log = await openLog()
  const turns = new Turns("test", { contracts, log, budget: { wallClock: 1_000 } })
  const run = () => new Promise((resolve) => setTimeout(resolve, 600, "paid"))
  const [first, second] = [await turns.join(paying({ run })), await turns.join(paying({ run }))]
  assert.deepStrictEqual([first.report!.stoppedBy, second.report!.stoppedBy?.source], [undefined, "budget"])
})

it.each([undefined, ":memory:"])(
  "a read does not overtake the write before it, which waits for the log (%s)",
  async (file) => {
    await using log = await (file === undefined ? openLog() : openLog(file))
    const turns = new Turns("test", { contracts: { ...contracts, look: "readOnly" }, log })
    const started: Array<string> = []
    const join = (tool: string) =>
      turns.join(paying({ turn: "1", id: tool, tool, run: async () => started.push(tool) }))
    await Promise.all([join("pay"), join("look")])
    assert.deepStrictEqual(started, ["pay", "look"])
  }
)

it("a tool without a contract runs beside an equal call, as it does without a log", async () => {
  await using log = await openLog()
  const turns = new Turns("test", { log })
  const inner = async () => (await turns.join(paying({ tool: "search" }))).outcome
  assert.strictEqual((await turns.join(paying({ tool: "search", run: inner }))).value, "Succeeded")
})
