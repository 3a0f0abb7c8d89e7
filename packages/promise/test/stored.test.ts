/**
 * Runs in stored sessions: suspended in one process, answered in another, and continued in a third.
 */
import { assert, describe, it } from "@effect/vitest"
import { SqliteLog } from "@toolscope/durable"
import { Format } from "@toolscope/trace"
import { all, answer, call, contract, openLog, run, settled, tool } from "@toolscope/promise"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import * as z from "zod"
import {
  agent,
  marked,
  noUnhandled,
  orders,
  outcomes,
  reasonOf,
  room,
  scene,
  sceneEnd,
  states,
  stored,
  suspended
} from "./asking.ts"

noUnhandled()

describe("three questions in one stored run, beside other calls", () => {
  it("can be answered in any order over several processes, without running other calls again", async () => {
    const ids = ["s.1/one?0", "s.1/two?0", "s.1/three?0"]
    for (const order of orders(ids)) {
      const { plan, runs, tools } = scene()
      const session = await stored(plan, { tools })
      const first = suspended(await session.run())
      assert.deepStrictEqual(
        states(first),
        ids.map((id) => `${id} open`)
      )
      assert.deepStrictEqual(outcomes(first).slice(0, 3), ["/one Suspended", "/two Suspended", "/three Suspended"])
      await session.deny(order[0]!, { by: "Ada" })
      suspended(await session.run())
      await session.answer(order[1]!, 1)
      const { questions } = suspended(await session.run())
      assert.deepStrictEqual(
        questions.filter(({ state }) => state === "open").map(({ id }) => id),
        [order[2]]
      )
      await session.answer(order[2]!, 2)
      const end = await session.run()
      assert.deepStrictEqual([end.status, ...outcomes(end)], ["succeeded", ...sceneEnd(order[0]!)])
      assert.deepStrictEqual(runs, { one: 2, two: 2, three: 2, fails: 1, slow: 1, plain: 1 })
    }
  })
})

describe("onQuestion of a run that continues", () => {
  it("sees the questions that are still open, but not those that have an answer", async () => {
    const its = agent(async ({ ask }) => ask(room))
    const session = await stored(all({ a: call(its), b: call(its) }), { tools: [its] })
    suspended(await session.run())
    await session.answer("s.1/a?0", 1)
    const seen: Array<string> = []
    const report = await session.run({
      onQuestion: ({ id }, { answer }) => {
        seen.push(id)
        return answer(id, 2)
      }
    })
    assert.deepStrictEqual([report.value, seen], [{ a: 1, b: 2 }, ["s.1/b?0"]])
  })

  it("sees a question inside a handler once, even if the handler runs again", async () => {
    const asks = agent(async ({ ask }) => ask(room), contract.readOnly, "asks")
    const outer = agent(async ({ fanout }) => (await fanout(all({ x: call(asks), y: call(asks) }))).value)
    const session = await stored(all({ a: call(outer) }), { tools: [outer, asks] })
    const [x, y] = suspended(await session.run()).questions
    await session.answer(x!.id, 1)
    const seen: Array<string> = []
    const report = await session.run({
      onQuestion: async ({ id }, { answer }) => {
        seen.push(id)
        await sleep(20)
        await answer(id, 2)
      }
    })
    assert.deepStrictEqual([report.value, seen], [{ a: { x: 1, y: 2 } }, [y!.id]])
  })
})

describe("an approval that the run requires", () => {
  it("can be given after the process has ended, and nothing is sent before", async () => {
    const sent: Array<string> = []
    const send = tool({
      name: "send",
      parameters: z.object({ to: z.string() }),
      contract: contract.irreversible,
      execute: ({ to }) => sent.push(to)
    })
    const read = tool({ name: "read", contract: contract.readOnly, execute: () => "read" })
    const plan = all({
      ours: settled(call(send, { to: "ada" })),
      theirs: settled(call(send, { to: "bob" })),
      read: call(read)
    })
    const session = await stored(plan, { tools: [send, read], approval: "byContract" })
    assert.deepStrictEqual(states(suspended(await session.run())), [
      "s.1/ours?approval open",
      "s.1/theirs?approval open"
    ])
    assert.deepStrictEqual(sent, [])
    await session.answer("s.1/ours?approval", true)
    await session.deny("s.1/theirs?approval")
    const report = await session.run()
    assert.deepStrictEqual(outcomes(report), ["/ours Succeeded", "/theirs Denied", "/read Succeeded"])
    assert.deepStrictEqual(sent, ["ada"])
  })
})

describe("a suspended run", () => {
  it("aborts the signals of its handlers, with the suspension as the reason", async () => {
    const seen: Array<unknown> = []
    const its = agent(async ({ ask, signal }) => {
      try {
        return await ask(room)
      } catch (error) {
        seen.push(error === signal.reason, signal.reason)
        throw error
      }
    })
    const report = suspended(await run(call(its), { tools: [its] }))
    assert.deepStrictEqual(seen, [true, { source: "suspend", reason: "the fan-out is suspended" }])
    assert.deepStrictEqual([report.drained, report.calls[0]?.leftBehind], [true, false])
  })

  it("leaves a handler behind that does not end, and runs it again when it continues", async () => {
    const log: Array<string> = []
    let left: Promise<unknown> | undefined
    const its = agent(async ({ ask, commit }) => {
      log.push("begins")
      const asked = ask(room)
      await asked.catch(async () => {
        left = sleep(60).then(() => commit(() => log.push("too late")).catch(() => log.push("fenced")))
        await left
      })
      return commit((key) => {
        log.push(`commit ${key.slice(-3)}`)
        return asked
      })
    }, marked)
    const session = await stored(call(its), { tools: [its], drain: 10 })
    const first = suspended(await session.run())
    assert.deepStrictEqual([first.drained, first.calls[0]?.leftBehind, states(first)], [false, true, ["s.1/?0 open"]])
    await session.answer("s.1/?0", 7)
    const end = await session.run()
    await left
    assert.deepStrictEqual([end.status, end.value, end.drained], ["succeeded", 7, true])
    assert.deepStrictEqual(log, ["begins", "begins", "commit /#0", "fenced"])
  })

  it("ignores the answer of a handler that continues without its reply, and runs it again later", async () => {
    const its = agent(({ ask }) => ask(room).catch(() => -1))
    const session = await stored(call(its), { tools: [its] })
    assert.deepStrictEqual(outcomes(suspended(await session.run())), ["/ Suspended"])
    await session.answer("s.1/?0", 7)
    assert.strictEqual((await session.run()).value, 7)
  })

  it("gives a handler its earlier answers and commits instead of repeating them", async () => {
    const log: Array<string> = []
    const its = agent(async ({ ask, commit }) => {
      log.push("begins")
      const first = await ask(room)
      const offer = await commit((key) => {
        log.push(key.slice(-3))
        return { key, first }
      })
      const second = await ask({ prompt: `How many, at ${offer.key}?`, schema: z.number() })
      return [offer.first, second]
    }, marked)
    const session = await stored(call(its), { tools: [its] })
    suspended(await session.run())
    await session.answer("s.1/?0", 1)
    suspended(await session.run())
    await session.answer("s.1/?1", 2)
    assert.deepStrictEqual((await session.run()).value, [1, 2])
    assert.deepStrictEqual(log, ["begins", "begins", "/#0", "begins"])
  })

  it("returns a Date that a tool has answered when it continues", async () => {
    const when = agent(() => new Date(0), contract.readOnly, "when")
    const its = agent(async ({ ask }) => ask(room))
    const session = await stored(all({ a: call(its), when: call(when) }), { tools: [its, when] })
    suspended(await session.run())
    await session.answer("s.1/a?0", 1)
    assert.deepStrictEqual((await session.run()).value, { a: 1, when: new Date(0) })
  })

  const dated = z.object({ at: z.coerce.date(), cents: z.coerce.bigint() })
  const results = {
    "restores dates and bigints": [dated, { at: 0, cents: 12 }, { at: new Date(0), cents: 12n }],
    "would change its own output again": [z.number().transform((cents) => cents / 100), 5_000, 50],
    "refuses its own output": [z.string().transform((text) => text.length), "abc", 3],
    "is asynchronous": [z.string().refine(() => Promise.resolve(true)), "abc", "abc"]
  } as const
  for (const [name, [result, answered, expected]] of Object.entries(results))
    it(`returns the same value again if the result schema ${name}`, async () => {
      const order = tool({ name: "order", result, contract: contract.readOnly, execute: () => answered as never })
      const session = await stored(call(order), { tools: [order] })
      assert.deepStrictEqual([(await session.run()).value, (await session.run()).value], [expected, expected])
    })

  it("writes its report in the published format", async () => {
    const { plan, tools } = scene()
    const session = await stored(plan, { tools })
    const json: unknown = JSON.parse(JSON.stringify(suspended(await session.run())))
    Schema.decodeUnknownSync(Format.Report)(json, { onExcessProperty: "error" })
  })

  it("continues fan-outs inside handlers without repeating the calls that had ended", async () => {
    let runs = 0
    const leaf = agent(() => ++runs, contract.readOnly, "leaf")
    const asks = agent(async ({ ask }) => ask(room), contract.readOnly, "asks")
    const caught: Array<unknown> = []
    const outer = agent(async ({ fanout, signal }) => {
      try {
        return (await fanout(all({ x: call(leaf), y: call(asks) }))).value
      } catch (error) {
        caught.push(error === signal.reason)
        throw error
      }
    })
    const session = await stored(all({ a: call(outer) }), { tools: [outer, leaf, asks] })
    const { questions } = suspended(await session.run())
    assert.deepStrictEqual([questions.map(({ call }) => call), caught], [["/a/y"], [true]])
    await session.answer(questions[0]!.id, 5)
    assert.deepStrictEqual([(await session.run()).value, runs], [{ a: { x: 1, y: 5 } }, 1])
  })
})

describe("a stored run", () => {
  const its = agent(async ({ ask }) => ask(room))
  const plan = all({ a: call(its), b: call(its) })
  const start = async () => {
    const session = await stored(plan, { tools: [its] })
    suspended(await session.run())
    return session
  }

  it("returns its report again once it has ended, and takes no second answer", async () => {
    const session = await start()
    await session.answer("s.1/a?0", 1, { by: "Ada" })
    await session.answer("s.1/b?0", 2)
    assert.deepStrictEqual((await session.run()).value, { a: 1, b: 2 })
    assert.deepStrictEqual((await session.run()).value, { a: 1, b: 2 })
    assert.deepInclude(await reasonOf(session.answer("s.1/a?0", 3)), { _tag: "AlreadyAnswered", by: "Ada" })
  })

  it("does not continue with another plan, and starts nothing", async () => {
    const session = await start()
    const other = { tools: [its], session: { id: "s", log: session.log } }
    const refused = await reasonOf(run(all({ a: call(its), c: call(its) }), other))
    assert.deepStrictEqual(refused, { _tag: "Diverged", run: "s.1", why: "this is another plan" })
    assert.strictEqual((await reasonOf(run({ call: "nobody" }, other)))._tag, "Diverged")
    const faulty = await run({ call: "nobody" }, { ...other, session: { ...other.session, id: "new" } })
    assert.deepStrictEqual([faulty.status, faulty.runId], ["refused", "new"])
    await session.answer("s.1/a?0", 1)
    await session.answer("s.1/b?0", 2)
    assert.strictEqual((await session.run()).status, "succeeded")
  })

  it("takes no reply to a question that nobody asked", async () => {
    const session = await start()
    const open = ["s.1/a?0", "s.1/b?0"]
    const unknown = { _tag: "UnknownQuestion" as const, id: "s.1/c?0", open }
    assert.deepStrictEqual(await reasonOf(session.answer("s.1/c?0", 1)), unknown)
    assert.deepStrictEqual(await reasonOf(session.deny("s.1/c?0")), unknown)
    assert.deepInclude(await reasonOf(answer(session.log, "another", "s.1/a?0", 1)), { open: [] })
  })

  it("keeps a question open if its answer is malformed", async () => {
    const session = await start()
    await session.answer("s.1/a?0", "1")
    await session.answer("s.1/b?0", 2)
    assert.deepStrictEqual(states(suspended(await session.run())), ["s.1/a?0 open", "s.1/b?0 answered"])
    await session.answer("s.1/a?0", 1)
    assert.deepStrictEqual((await session.run()).value, { a: 1, b: 2 })
  })

  it("lets a second run wait for the first, and get its report", async () => {
    let calls = 0
    const waits = agent(() => sleep(50, ++calls), contract.readOnly, "waits")
    const session = await stored(call(waits), { tools: [waits] })
    const [earlier, later] = await Promise.all([session.run(), session.run()])
    assert.deepStrictEqual([earlier.value, later.value, calls], [1, 1, 1])
  })

  it("can be stopped by a signal", async () => {
    const session = await start()
    const stopped = await session.run({ signal: AbortSignal.abort("the user left") })
    assert.strictEqual(stopped.status, "interrupted")
  })

  it("rejects with a TypeError if an option is missing or wrong", async () => {
    const log = await openLog()
    const wrongs: ReadonlyArray<[unknown, string]> = [
      ["s", 'run(): session must be an object with id and log, got "s"'],
      [{ log }, "run(): the id of the session must be a non-empty string, got undefined"],
      [{ id: "s", log: "trips.db" }, 'run(): log must be opened by openLog(), got "trips.db"']
    ]
    for (const [session, message] of wrongs) {
      const error = await run(plan, { tools: [its], session: session as never }).catch((error: unknown) => error)
      assert(error instanceof TypeError)
      assert.strictEqual(error.message, message)
    }
    for (const wrong of [answer({} as never, "s", "q", 1), answer(log, "s", 1 as never, 1), openLog("")]) {
      assert.instanceOf(await wrong.catch((error: unknown) => error), TypeError)
    }
  })
})

describe("a log in a file", () => {
  it("keeps sessions after it was closed", async () => {
    const folder = mkdtempSync(join(tmpdir(), "toolscope-log-"))
    try {
      const file = join(folder, "trips.db")
      const its = agent(async ({ ask }) => ask(room))
      const next = async () => {
        await using log = await openLog(file)
        const report = await run(call(its), { tools: [its], session: { id: "s", log } })
        if (report.status === "suspended") await answer(log, "s", report.questions[0]!.id, 101, { by: "Ada" })
        return report
      }
      suspended(await next())
      const report = await next()
      assert.deepStrictEqual([report.value, report.questions[0]?.by], [101, "Ada"])
    } finally {
      rmSync(folder, { recursive: true })
    }
  })

  it("rejects with a LogError if the file cannot be used", async () => {
    const unnamed = await Effect.runPromise(Effect.flip(Effect.scoped(SqliteLog.make(""))))
    assert.include(unnamed.message, "its file has no name")
    for (const unset of [undefined, ""])
      assert.match(await openLog(unset).then(String, String), /TypeError.*check the variable/)
    assert.strictEqual((await reasonOf(openLog(join(tmpdir(), "no such folder", "trips.db"))))._tag, "Unavailable")
  })
})

it("a question that a stored run asks again says why its answer was refused", async () => {
  const age = tool({
    name: "age",
    contract: contract.readOnly,
    execute: (_, { ask }) => ask({ prompt: "How old are you?", schema: z.number() })
  })
  const session = await stored(call(age), { tools: [age] })
  await session.run()
  await session.answer("s.1/?0", "old")
  assert.match(suspended(await session.run()).questions[0]!.reason!, /expected number/)
})
