/**
 * Sessions run one fan-out at a time.
 */
import { assert, describe, it } from "@effect/vitest"
import { setTimeout as sleep } from "node:timers/promises"
import {
  all,
  atomic,
  call,
  contract,
  openSession,
  type RunEvent,
  type Session,
  type SessionOptions,
  tool
} from "@toolscope/promise"
import { knownIds } from "../../core/test/support.ts"
import { refusal, rejection, stops, world } from "./sessions.ts"

const [s] = knownIds("s")

describe("a session", () => {
  it("returns a report for each fan-out, numbers them, and keeps the reports", async () => {
    const { open, quick } = world()
    await using session = await open({ keep: 2 })
    const first = await session.fanout(all({ a: call(quick, { name: "x" }) }))
    assert.deepStrictEqual([first.status, first.value, first.runId], ["succeeded", { a: "x" }, `${s}.1`])
    await session.fanout(call(quick, { name: "y" }))
    const third = await session.replan(call(quick, { name: "z" }))
    assert.deepStrictEqual(
      session.reports().map(({ runId, value }) => [runId, value]),
      [
        [`${s}.2`, "y"],
        [`${s}.3`, "z"]
      ]
    )
    assert.strictEqual(session.reports()[1], third)
    assert.strictEqual(session.epoch(), 3)
  })

  it("returns each report even if it may keep none", async () => {
    const { fails, open, quick } = world()
    await using session = await open({ keep: 0 })
    assert.strictEqual((await session.fanout(call(quick, { name: "x" }))).value, "x")
    assert.strictEqual((await session.fanout(call(fails))).status, "failed")
    assert.deepStrictEqual(session.reports(), [])
  })

  it("stops nothing for a faulty plan, and reports all of its faults", async () => {
    const { end, open, polite } = world()
    await using session = await open()
    const running = session.fanout(call(polite, { name: "old" }))
    const refused = await session.replan({ all: [{ id: "a", call: "nobody" }] }, { drain: "soon" as never })
    assert.strictEqual(refused.status, "refused")
    assert.deepStrictEqual(
      refused.faults?.map(({ _tag, pointer }) => `${pointer} ${_tag}`),
      ["/drain BadDuration", "/plan/all/0/call UnknownTool"]
    )
    end("old")
    assert.strictEqual((await running).value, "old")
  })

  it("refuses a second fan-out while one is running", async () => {
    const { end, open, polite, quick } = world()
    await using session = await open()
    const running = session.fanout(call(polite, { name: "a" }))
    assert.deepStrictEqual(await refusal(session.fanout(call(quick, { name: "b" }))), { _tag: "Busy", runId: `${s}.1` })
    end("a")
    assert.strictEqual((await running).status, "succeeded")
    assert.strictEqual((await session.fanout(call(quick, { name: "b" }))).status, "succeeded")
  })

  it("starts a new plan only after the old one has ended and been undone", async () => {
    const { log, open, quick, tools } = world()
    const booked = tool({
      name: "booked",
      contract: {
        effect: "additive",
        compensate: async () => {
          log.push("undo begins")
          await sleep(20)
          log.push("undone")
        }
      },
      execute: () => void log.push("booked")
    })
    const slow = tool({
      name: "slow",
      contract: contract.readOnly,
      execute: (_, { signal }) =>
        new Promise<void>((resolve) => {
          signal.addEventListener("abort", () => {
            setTimeout(() => {
              log.push("drained")
              resolve()
            }, 20)
          })
        })
    })
    await using session = await open({ tools: [...tools, booked, slow] })
    const old = session.fanout(atomic(all([call(booked), call(slow)])))
    await sleep(10)
    await session.replan(call(quick, { name: "new" }), { reason: "news" })
    assert.deepStrictEqual(log, ["booked", "drained", "undo begins", "undone", "new"])
    const report = await old
    assert.strictEqual(report.status, "interrupted")
    assert.strictEqual(stops(report)[1], "replan: news")
  })

  it("runs only the last of several replans", async () => {
    const { log, open, polite, quick } = world()
    await using session = await open()
    void session.fanout(call(polite, { name: "old" }))
    const [b, c, d] = ["b", "c", "d"].map((name) => session.replan(call(quick, { name })))
    assert.deepStrictEqual(await refusal(b!), { _tag: "Superseded", by: "replan" })
    assert.deepStrictEqual(await refusal(c!), { _tag: "Superseded", by: "replan" })
    assert.strictEqual((await d!).value, "d")
    assert.deepStrictEqual(log, ["old begins", "old stops", "d"])
    assert.strictEqual(session.epoch(), 2)
  })

  it("handles simultaneous requests in their order", async () => {
    const { log, open, polite, quick } = world()
    const session = await open()
    const fanout = session.fanout(call(polite, { name: "a" }))
    const cancelled = session.cancel("no")
    const drained = session.drained()
    const closed = session.close()
    const late = session.fanout(call(quick, { name: "late" }))
    await Promise.all([cancelled, drained, closed])
    assert.deepStrictEqual(stops(await fanout), ["user: no"])
    assert.deepStrictEqual(await refusal(late), { _tag: "Closed" })
    assert.deepStrictEqual(log, ["a begins", "a stops"])
  })

  it("stays open after cancel() has stopped what was running", async () => {
    const { open, polite, quick } = world()
    await using session = await open()
    const old = session.fanout(call(polite, { name: "old" }))
    await session.cancel("never mind")
    assert.deepStrictEqual(stops(await old), ["user: never mind"])
    assert.strictEqual((await session.fanout(call(quick, { name: "x" }))).status, "succeeded")
  })

  it("refuses to start while something left behind may act, unless despite names it", async () => {
    const { deaf, end, log, open, quick } = world()
    await using session = await open()
    const old = session.fanout(call(deaf, { name: "mail" }), { drain: 10 })
    const reason = await refusal(session.replan(call(quick, { name: "new" })))
    if (reason._tag !== "NotDrained") return assert.fail(reason._tag)
    const ids = reason.leftBehind.map(({ id }) => id)
    assert.deepStrictEqual(ids, [`${s}.1/#1`])
    assert.strictEqual((await old).calls[0]?.leftBehind, true)
    assert.deepStrictEqual(
      session.quarantine.list().map(({ id, mayAct, tool }) => [id, mayAct, tool]),
      [[`${s}.1/#1`, true, "deaf"]]
    )
    assert.strictEqual((await session.replan(call(quick, { name: "despite" }), { despite: ids })).value, "despite")
    assert.strictEqual((await refusal(session.fanout(call(quick, { name: "new" }))))._tag, "NotDrained")

    const stopWaiting = new AbortController()
    const waits = session.quarantine.awaitEmpty({ ids, signal: stopWaiting.signal })
    stopWaiting.abort(new Error("no longer"))
    assert.match(String(await rejection(waits)), /no longer/)
    const empty = session.quarantine.awaitEmpty({ ids })
    end("mail")
    await empty
    await session.fanout(call(quick, { name: "new" }))
    assert.deepStrictEqual(log, ["mail begins", "despite", "mail acts", "new"])
  })

  it("refuses a call that keeps failing in the same way", async () => {
    const { fails, open } = world()
    await using session = await open({ loop: 2 })
    for (let i = 0; i < 2; i++) assert.strictEqual((await session.fanout(call(fails))).status, "failed")
    const reason = await refusal(session.fanout(call(fails)))
    assert.deepStrictEqual(reason, {
      _tag: "LoopDetected",
      calls: [{ id: "/", tool: "fails", times: 2, error: "rejected: Error: 503" }]
    })
  })

  it("calls onEvent with the events of all fan-outs, in order", async () => {
    const { open, quick } = world()
    const events: Array<RunEvent> = []
    {
      await using session = await open({
        onEvent: (event) => {
          events.push(event)
          throw new Error("nobody cares")
        }
      })
      await session.fanout(call(quick, { name: "a" }))
      await session.fanout(call(quick, { name: "b" }))
    }
    assert.deepStrictEqual(
      events.flatMap(({ epoch, type }) => (/^(session|fanout)/.test(type) ? [`${epoch} ${type}`] : [])),
      [
        "0 session.opened",
        ...[1, 2].flatMap((epoch) => ["opened", "drained", "closed"].map((what) => `${epoch} fanout.${what}`)),
        "2 session.closed"
      ]
    )
    assert.deepStrictEqual(
      events.map(({ seq }) => seq),
      events.map((_, i) => i)
    )
  })

  it("prefers the tools of a fan-out to its own tools of the same name", async () => {
    const { open, quick } = world()
    await using session = await open()
    const other = tool({ name: "quick", contract: contract.readOnly, execute: () => "another" })
    const extra = tool({ name: "extra", contract: contract.readOnly, execute: () => "extra" })
    const plan = all({ a: call(other), b: call(extra) })
    assert.deepStrictEqual((await session.fanout(plan, { tools: [other, extra] })).value, { a: "another", b: "extra" })
    assert.strictEqual((await session.fanout(call(quick, { name: "own" }))).value, "own")
  })
})

describe("a TypeError", () => {
  const { quick, tools } = world()
  const plan = call(quick, { name: "x" })
  it.each<[string, SessionOptions, RegExp]>([
    ["missing tools", {} as never, /openSession\(\): tools must be an array of tools/],
    ["a misspelt option", { tools, budgets: {} } as never, /unknown option "budgets"/],
    [
      "a misspelt limit",
      { tools, limits: { tool: {} } } as never,
      /unknown limit tool: expected concurrency, tools, resources or waiting$/
    ],
    ["wrong limits", { tools, limits: { tools: 3 } } as never, /limits\.tools: tools must be an object/],
    ["a wrong signal", { tools, signal: {} as never }, /signal must be an AbortSignal/],
    ["an empty id", { tools, id: "" }, /id must be a non-empty string/],
    ["text instead of a number", { tools, loop: "3" as never }, /loop must be a number/],
    [
      "several wrong settings, all of which it lists",
      { tools, loop: 0, keep: -1, retryRatio: -1, limits: { concurrency: 0 }, budget: { calls: -1 } },
      /limits\.concurrency: .*; loop: .*; keep: .*; retryRatio: .*; budget\.calls: /
    ]
  ])("rejects openSession() for %s", async (_, options, message) => {
    const error = await rejection(openSession(options))
    assert.instanceOf(error, TypeError)
    assert.match(error.message, message)
  })

  it.each<[string, (session: Session) => Promise<unknown>, RegExp]>([
    [
      "an option that only replan() has",
      (s) => s.fanout(plan, { reason: "x" } as never),
      /fanout\(\): unknown option "reason"/
    ],
    ["a run id", (s) => s.replan(plan, { runId: "x" } as never), /replan\(\): unknown option "runId"/],
    ["a wrong despite", (s) => s.replan(plan, { despite: "s.1" as never }), /despite must be an array of ids/],
    [
      "a signal instead of options",
      (s) => s.drained(new AbortController().signal as never),
      /drained\(\): pass the signal as an option/
    ],
    ["a wrong reason", (s) => s.cancel(1 as never), /cancel\(\): reason must be a non-empty string/],
    ["wrong ids", (s) => s.quarantine.awaitEmpty({ ids: "x" as never }), /ids must be an array of ids/]
  ])("rejects a session's method for %s", async (_, ask, message) => {
    await using session = await openSession({ tools })
    const error = await rejection(ask(session))
    assert.instanceOf(error, TypeError)
    assert.match(error.message, message)
  })
})
