import { assert, describe, it } from "@effect/vitest"
import { currentContext, Reply, type Request, Stop, type Turn, Turns } from "@toolscope/adapter"
import { readingOn } from "@toolscope/adapter/internal/shared/portable"
import { all, atomic, call, contract, firstSuccess, openLog, quorum, tool } from "@toolscope/promise"
import * as z from "zod"

const sleep = <A>(millis: number, value?: A, signal?: AbortSignal) =>
  new Promise<A | undefined>((resolve, reject) => {
    setTimeout(resolve, millis, value)
    signal?.addEventListener("abort", () => reject(signal.reason))
  })
const request = (tool: string, run: Request["run"], more: Partial<Request> = {}): Request => ({
  conversation: "chat",
  turn: "1",
  id: tool,
  tool,
  input: {},
  run,
  ...more
})
const turnOf = (turns: Turns, runs: Record<string, Request["run"]>, more: Partial<Request> = {}) =>
  Promise.all(Object.entries(runs).map(([tool, run]) => turns.join(request(tool, run, more))))
const outcomes = (results: Turn["calls"]) => results.map(({ outcome }) => outcome)
const answers = (millis: number) => (signal: AbortSignal) => sleep(millis, "value", signal)
const pauses = async () => new Reply("paused", "question")
const fails = () => Promise.reject(new Error("no"))

describe("without options", () => {
  it("lets calls take nine minutes, and throttles none", async () => {
    const start = Date.now()
    const runs = Object.fromEntries(Array.from({ length: 50 }, (_, i) => [`t${i}`, answers(540_000)]))
    assert.deepStrictEqual(new Set(outcomes(await turnOf(new Turns("test"), runs))), new Set(["Succeeded"]))
    assert.isBelow(Date.now() - start, 541_000)
  })

  it("counts a tool as one that acts, and never refuses it as a loop", async () => {
    const turns = new Turns("test")
    for (let i = 0; i < 5; i++) {
      const { mayHaveActed, message } = await turns.join(request("constructor", fails))
      assert.isTrue(mayHaveActed)
      assert.strictEqual(message, "no")
    }
  })

  it("runs a late call beside the others of its turn", async () => {
    const turns = new Turns("test")
    const { promise, resolve } = Promise.withResolvers<string>()
    const first = turns.join(request("waits", () => promise))
    await sleep(50)
    await turns.join(request("late", async () => resolve("released")))
    assert.strictEqual((await first).value, "released")
  })
})

describe("a paused call", () => {
  it.each([{}, { asks: "readOnly" }] as const)("does not win a quorum, with contracts %o", async (contracts) => {
    const plan = (need: number) =>
      new Turns("test", {
        contracts,
        plan: (calls) =>
          quorum(
            need,
            calls.map(({ plan }) => plan)
          )
      })
    const [asks, slow] = await turnOf(plan(1), { asks: pauses, slow: answers(1_000) })
    assert.deepStrictEqual(outcomes([asks!, slow!]), ["Cancelled", "Succeeded"])
    assert.include(asks!.message, "stopped while it waited for a person")
    assert.deepStrictEqual(outcomes(await turnOf(plan(2), { asks: pauses, slow: answers(1_000) })), [
      "Suspended",
      "Succeeded"
    ])
  })

  it("does not fail its plan, holds no permit, and does not time out", async () => {
    const turns = new Turns("test", {
      concurrency: 1,
      settings: { asks: { timeout: 10 } },
      plan: (calls) => all(calls.map(({ plan }) => plan))
    })
    const results = await turnOf(turns, { asks: pauses, slow: answers(1_000) })
    assert.deepStrictEqual(outcomes(results), ["Suspended", "Succeeded"])
    assert.strictEqual(results[0]!.reply?.value, "question")
    assert.deepStrictEqual(outcomes(await turnOf(turns, { asks: answers(1) })), ["Succeeded"])
  })

  it("does not start its fallback", async () => {
    const turns = new Turns("test", {
      plan: (calls) =>
        firstSuccess(
          calls.map(({ plan }) => plan),
          { stagger: "infinity" }
        )
    })
    const [asks, other] = await turnOf(turns, { asks: pauses, other: answers(1) })
    assert.deepStrictEqual(
      [asks!.outcome, other!.message],
      ["Suspended", "Not run: another call of its turn waits for a person."]
    )
  })
})

describe("a conversation", () => {
  it("runs a second turn after the first, and other conversations at once", async () => {
    const turns = new Turns("test")
    const ended: Array<string> = []
    const join = (name: string, millis: number, more: Partial<Request>) =>
      turns.join(request(name, () => sleep(millis).then(() => ended.push(name)), more))
    await Promise.all([
      join("first", 100, {}),
      join("second", 1, { turn: "2" }),
      join("other", 1, { conversation: "other" })
    ])
    assert.deepStrictEqual(ended, ["other", "first", "second"])
  })

  it("lets a waiting turn be aborted without letting the next one overtake", async () => {
    const turns = new Turns("test")
    let isOver = false
    void turns.join(request("first", () => sleep(1_000).then(() => (isOver = true))))
    const aborted = turns.join(request("second", answers(1), { turn: "2", signal: AbortSignal.timeout(10) }))
    const third = turns.join(request("third", async () => isOver, { turn: "3" }))
    assert.deepStrictEqual([(await aborted).message, isOver], ["Not run: stopped by the caller.", false])
    assert.isTrue((await third).value)
  })

  it("does not make the calls of a tool wait for that tool", async () => {
    const turns = new Turns("test", { concurrency: 1 })
    const outer = async () => (await turns.join(request("inner", answers(1)))).value
    assert.strictEqual((await turns.join(request("outer", outer))).value, "value")
  })

  it("is freed when its turns have ended, unless a call was left behind", async () => {
    const turns = new Turns("test", { timeout: 10, drain: 10 })
    await turns.join(request("quick", answers(1), { conversation: "other" }))
    const deaf = await turns.join(request("deaf", () => sleep(5_000)))
    assert.deepStrictEqual([deaf.outcome, deaf.isRunning], ["Unknown", true])
    const { message } = await turns.join(request("next", answers(1), { turn: "2" }))
    assert.strictEqual(
      message,
      "Not run: an earlier call of deaf was stopped, but is still running and may still change something. Until it has ended, you can only read."
    )
    await turns.drained()
    assert.strictEqual(turns.size, 1)
    await sleep(6_000)
    assert.strictEqual(turns.size, 0)
  })

  it("keeps its budget until it is ended", async () => {
    const turns = new Turns("test", { budget: { attempts: 1 } })
    const next = async () => (await turns.join(request("a", answers(1)))).outcome
    assert.deepStrictEqual([await next(), await next()], ["Succeeded", "Skipped"])
    await turns.drained()
    turns.end("chat")
    assert.deepStrictEqual([turns.size, await next()], [0, "Succeeded"])
  })

  it("refuses a loop until the user writes again", async () => {
    const turns = new Turns("test", { loop: 1, contracts: { a: "readOnly" } })
    const next = async (prompt: string) => (await turns.join(request("a", fails, { prompt: () => prompt }))).outcome
    assert.deepStrictEqual([await next("1"), await next("1"), await next("2")], ["Failed", "Skipped", "Failed"])
  })
})

describe("a call that is sent again", () => {
  it("runs once if it may have acted, unless its input has changed", async () => {
    let runs = 0
    const once = crypto.randomUUID()
    const join = (input: object) => new Turns("test").join(request("pay", () => sleep(10, ++runs), { once, input }))
    const results = [...(await Promise.all([join({}), join({})])), await join({}), await join({ edited: true })]
    assert.deepStrictEqual(
      results.map(({ value }) => value),
      [1, 1, 1, 2]
    )
  })

  it("is no call that a tool makes under a key of the application", async () => {
    await using log = await openLog()
    const charge = tool({ name: "charge", contract: contract.irreversible, execute: () => "receipt" })
    const turns = new Turns("test", { log, contracts: { checkout: { tools: [charge] } } })
    const checkout = async () => (await currentContext()!.fanout(call(charge, {}, { idempotencyKey: "order-7" }))).value
    for (const turn of ["1", "2"]) {
      const { value } = await turns.join(request("checkout", checkout, { turn, input: { turn }, prompt: () => turn }))
      assert.strictEqual(value, "receipt")
    }
  })

  it("runs again if it changed nothing", async () => {
    const [turns, once] = [new Turns("test"), crypto.randomUUID()]
    await turns.join(request("pay", pauses, { once }))
    assert.strictEqual(
      (await turns.join(request("pay", async () => currentContext()?.idempotencyKey, { once }))).value,
      once
    )
  })
})

it("gathers announced calls in the order of the model", async () => {
  const seen: Array<Array<string>> = []
  const turns = new Turns("test", {
    plan: (calls) => (seen.push(calls.map(({ id }) => id)), all(calls.map(({ plan }) => plan)))
  })
  const join = (tool: string) => turns.join(request(tool, answers(1), { siblings: () => ["a", "b"] }))
  await Promise.all([join("b"), sleep(50).then(() => join("a"))])
  assert.deepStrictEqual(seen, [["a", "b"]])
})

it("undoes an atomic plan, and says so", async () => {
  const undone: Array<unknown> = []
  const turns = new Turns("test", {
    contracts: { book: { effect: "additive", compensate: ({ value }) => undone.push(value) }, pay: "readOnly" },
    settings: { pay: { result: z.number() } },
    plan: (calls) => atomic(all(calls.map(({ plan }) => plan)))
  })
  const [book, pay] = await turnOf(turns, { book: answers(1), pay: answers(10) })
  assert.deepStrictEqual([book!.stands, pay!.report?.error?._tag, undone], [false, "MalformedResult", ["value"]])
  assert.include(book!.message, "was undone")
})

it("cuts results to the limit of their turn, and keeps the rest", async () => {
  const turns = new Turns("test", { resultLimits: { turn: 4_000 } })
  const text = "x".repeat(9_000) + "middle" + "y".repeat(9_000)
  const requests = ["a", "b"].map((tool) => request(tool, async () => text))
  await Promise.all(requests.map((each) => turns.join(each)))
  const shown = requests.map((each) => String(turns.fit(each, text)))
  assert.isAtMost(shown.join("").length, 4_000)
  assert.include(readingOn.execute({ id: /[\da-f-]{36}/.exec(shown[0]!)![0], from: 8_000 }), "middle")
})

it("aborts a framework after its calls have ended", async () => {
  const first = new AbortController()
  const [idle, busy] = [new Stop(first.signal), new Stop(first.signal)]
  const release = busy.hold()
  first.abort("left")
  await sleep(1_000)
  assert.deepStrictEqual([idle.signal.reason, busy.signal.aborted], ["left", false])
  release()
  await sleep(1_000)
  assert.strictEqual(busy.signal.reason, "left")
})

it.each([
  [{ timeot: 1 }, 'unknown option "timeot"'],
  [{ timeout: "soon" }, "timeout must be a duration"],
  [{ concurrency: 0 }, "concurrency must be a whole number of at least 1, got 0"],
  [{ contracts: { a: "safe" } }, "contracts.a must be"],
  [{ contracts: { a: { effect: "some" } } }, "contract is not valid"],
  [{ settings: { a: { result: {} } } }, "settings.a.result must be a Standard Schema"],
  [{ resultLimits: { call: -1 } }, "resultLimits.call must be"],
  [{ budget: { costs: { tokens: 100 } } }, "would not count the model"],
  [{ budget: { attempts: -1 } }, "budget.attempts"]
])("refuses %o at start", (options, message) => {
  assert.throws(() => new Turns("test()", options as never), TypeError, new RegExp(`^test\\(\\): .*${message}`))
})

it("gives the value of a retry, even if the attempt before it answers later", async () => {
  const contracts = { price: "readOnly", slow: "readOnly" } as const
  const settings = { price: { timeout: 100, retry: 1 } }
  const turns = new Turns("test", { contracts, settings, drain: 20 }, { isReadAtEnd: true })
  const price = async () => (currentContext()!.attempt === 1 ? sleep(1_500, "stale") : 42)
  const [result] = await turnOf(turns, { price, slow: answers(2_000) })
  assert.strictEqual(result!.value, 42)
})
