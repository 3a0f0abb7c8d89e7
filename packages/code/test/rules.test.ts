/**
 * The rules of a program. Each case compares the result, the listed calls, and what the tools really did.
 */
import { describe, expect, it } from "vitest"
import { run } from "./world.ts"

const cases = (table: Record<string, readonly [code: string, expected: Record<string, unknown>]>) =>
  it.each(Object.entries(table))("%s", async (_, [code, expected]) => {
    const matchers = Object.entries(expected).map(([key, value]) => [
      key,
      value instanceof RegExp ? expect.stringMatching(value) : value
    ])
    expect(await run(code)).toMatchObject({ error: undefined, ...Object.fromEntries(matchers) })
  })

describe("calls", () => {
  cases({
    "pass data from one to the next, and types are stripped": [
      `const [a, b]: string[] = await Promise.all([tools.get({ id: "a" }), tools.get({ id: "b" })]); return tools.put({ id: a + b })`,
      {
        value: "ab",
        lines: ["put ab"],
        calls: [{ line: 1, tool: "put", params: '{"id":"ab"}', outcome: "Succeeded", changes: "remain" }]
      }
    ],
    "are refused for bad parameters or an unknown name, which the program can catch": [
      `const all = await Promise.allSettled([tools.put({ id: 1 }), tools["no" + "pe"]({})]); return all.map(({ reason }) => String(reason))`,
      {
        value: [
          expect.stringMatching(/^Refused: put: \/id: Expected string/),
          expect.stringMatching(/no tool named "nope". Available tools: get,/)
        ],
        lines: []
      }
    ],
    "throw an error with their outcome, tool and line": [
      `\ntry { await tools.fail() } catch (e) { console.log(e.name, e.tool, e instanceof Error); throw e }`,
      { error: "line 2: Failed: fail: sold out", logs: ["Failed fail true"], reason: { _tag: "Threw", line: 2 } }
    ],
    "never get a value that JSON would change": [
      `return (await Promise.allSettled([tools.put({ ms: NaN }), tools.put({ id: tools.get() })])).map(({ reason }) => reason.message)`,
      {
        value: [
          'put: the parameter "ms" is NaN: pass a finite number',
          'put: the parameter "id" is a promise: await it first'
        ],
        lines: []
      }
    ]
  })
})

describe("a combinator", () => {
  cases({
    "stops a slow writer, and waits for one that cannot be stopped": [
      `try { await Promise.all([tools.put({ id: "a", ms: 5000 }), tools.mail({ id: "b", ms: 400 }), tools.fail({ ms: 100 })]) }
       catch { await tools.put({ id: "after" }) }`,
      {
        lines: ["mail b", "put after"],
        outcomes: ["put Cancelled", "mail Succeeded remain", "fail Failed", "put Succeeded remain"]
      }
    ],
    "stops async functions between their awaits": [
      `await Promise.all([0, 1, 2].map(async (i) => tools.put({ id: await (i ? tools.get({ ms: i * 300 }) : tools.fail()) }))).catch(() => sleep(900))`,
      { lines: [], outcomes: ["fail Failed", "get Cancelled", "get Cancelled"] }
    ],
    "stops then-chains and inner combinators": [
      `const won = await Promise.race([tools.get({ id: "w" }), tools.get({ ms: 300 }).then((id) => tools.put({ id })), Promise.all([tools.put({ ms: 300 })])])
       await sleep(500); return won`,
      { value: "w", lines: [] }
    ],
    "stops what it owns but does not await, if it fails": [
      `await Promise.all([0].map(() => { tools.put({ ms: 50 }); return tools.fail() })).catch(() => {})`,
      { lines: [], outcomes: ["put Cancelled", "fail Failed"] }
    ],
    "passes over a failure in any": [
      `return Promise.any([tools.fail(), tools.get({ id: "b", ms: 50 }), tools.put({ ms: 5000 })])`,
      { value: "b", outcomes: ["fail Failed", "put Cancelled"] }
    ],
    "gives the values of a quorum in the order of their arrival": [
      `return quorum(2, [50, 5000, 0].map((ms) => tools.get({ id: "v" + ms, ms })))`,
      { value: ["v0", "v50"], outcomes: ["get Cancelled"] }
    ],
    "gives a quorum with atLeast what has come, once each call has ended or timed out": [
      `const calls = () => [tools.fail(), tools.fail(), tools.get({ id: "a", ms: 50 })]
       return quorum(3, [...calls(), timeout(100, tools.get({ ms: 5000 }))], { atLeast: 1 })`,
      { value: ["a"], outcomes: ["fail Failed", "fail Failed", "get Cancelled"], millis: 100 }
    ],
    "fails a quorum once its atLeast is out of reach": [
      `await quorum(3, [tools.fail(), tools.get({ ms: 5000 })], { atLeast: 2 })`,
      { error: "line 1: AggregateError: 2 of 2 had to succeed; Failed: fail: sold out", millis: 0 }
    ],
    "refuses an atLeast above its quorum": [
      `await quorum(1, [], { atLeast: 2 })`,
      { error: /atLeast must be a whole number between 0 and 1, got 2/ }
    ],
    "says why a quorum failed, and where": [
      `\nawait quorum(2, [tools.fail(), tools.get({ ms: 5000 })])`,
      { error: "line 2: AggregateError: 2 of 2 had to succeed; Failed: fail: sold out", millis: 0 }
    ],
    "gives an advisory call its grace": [
      `return Promise.all([tools.get({ id: "a", ms: 100 }), advisory(tools.get({ id: "b", ms: 300 })), advisory(tools.get({ ms: 5000 })), advisory(tools.fail())])`,
      { value: ["a", "b", null, null], outcomes: ["get Cancelled", "fail Failed"], millis: 350 }
    ],
    "ends a timer that loses": [
      `return Promise.race([tools.get({ id: "a" }), new Promise((_, no) => setTimeout(() => no(new Error("late")), 60000))])`,
      { value: "a", millis: 0 }
    ],
    "never starts a call that has lost before it began": [
      `return Promise.race([1, tools.put()])`,
      { value: 1, lines: [], outcomes: [] }
    ],
    "lets a winner keep what it did not await": [
      `await Promise.race([(async () => { tools.put({ id: "audit", ms: 100 }) })(), sleep(5000)])`,
      { lines: ["put audit"], millis: 100 }
    ],
    "withdraws the question of a loser": [
      `return Promise.race([tools.pay(), tools.get({ id: "b", ms: 50 })])`,
      { value: "b", lines: [] }
    ],
    "stops a chain of 5,000 steps": [
      `const chain = () => { let p = tools.get({ ms: 5000 }); for (let i = 0; i < 5000; i++) p = p.then((x) => x); return p }
       return Promise.race([chain(), sleep(10).then(() => "late")])`,
      { value: "late", outcomes: ["get Cancelled"] }
    ]
  })
})

describe("a promise from before the parentheses", () => {
  cases({
    "goes on, and can be awaited later": [
      `const ps = [tools.put({ id: "a", ms: 200 }), tools.fail()]; await Promise.all(ps).catch(() => {}); return ps[0]`,
      { value: "a", lines: ["put a"] }
    ],
    "is stopped at the end, if nobody awaits it": [
      `const within = (p, ms) => Promise.race([p, sleep(ms).then(() => "late")]); return within(tools.put({ ms: 5000 }), 50)`,
      { value: "late", outcomes: ["put Cancelled"], millis: 50 }
    ],
    "survives in a pool, even one that nobody awaits": [
      `async function main() {
         const pool = new Set()
         for (const i of [3, 1, 2, 1, 1]) {
           const p = tools.put({ id: "p", ms: i * 30 }).then(() => pool.delete(p))
           if (pool.add(p).size >= 2) { await Promise.race(pool); await sleep(1) }
         }
         await Promise.all(pool)
       }
       main()`,
      { lines: Array(5).fill("put p") }
    ]
  })
})

describe("a stop", () => {
  cases({
    "spares a call that a live branch awaits": [
      `let token; const login = () => (token ??= tools.get({ id: "t", ms: 300 }))
       const race = Promise.race([(async () => tools.put({ id: await login() }))(), sleep(50)])
       const t = await login(); await race; await sleep(50); return t`,
      { value: "t", lines: [] }
    ],
    "fails whoever awaits its promise later": [
      `let token; const login = () => (token ??= tools.get({ ms: 5000 })); await Promise.race([login(), sleep(10)]); await login()`,
      { error: /Cancelled: get/ }
    ],
    "skips catch, runs finally, and ends a retry loop": [
      `await Promise.race([
         sleep(200),
         (async () => { try { for (;;) try { await tools.get({ ms: 5000 }) } catch { await tools.put({ id: "catch" }) } } finally { await tools.put({ id: "a", ms: 50 }) } })(),
         tools.get({ ms: 5000 }).catch(() => tools.put({ id: "catch" })).finally(() => tools.put({ id: "b", ms: 60 }))
       ])
       await tools.put({ id: "after" })`,
      { lines: ["put a", "put b", "put after"] }
    ],
    "runs a finally only after the calls below it have ended": [
      `await Promise.race([sleep(10), (async () => { try { await tools.mail({ id: "m", ms: 300 }) } finally { await tools.put({ id: "f" }) } })()])`,
      { lines: ["mail m", "put f"] }
    ],
    "lets a finally that is already running finish, but nothing after it": [
      `await Promise.race([sleep(10), (async () => { try {} finally { await tools.put({ id: "a", ms: 50 }); await tools.put({ id: "b" }) } await tools.put({ id: "c" }) })()])`,
      { lines: ["put a", "put b"] }
    ],
    "ends a hand-written limiter that starts its next job in finally": [
      `const q = []; let n = 0; const next = () => { if (n < 2 && q.length) { n++; q.shift()() } }
       const limit = (f) => new Promise((ok, no) => { q.push(() => f().then(ok, no).finally(() => { n--; next() })); next() })
       try { await Promise.all([0, 1, 2, 3, 4].map((i) => limit(() => (i ? tools.put({ ms: 5000 }) : tools.fail({ ms: 20 }))))) }
       catch { await tools.put({ id: "after" }) }`,
      { lines: ["put after"] }
    ],
    "ends two branches that await each other": [
      `let a, b; return Promise.race([a = (async () => { await 0; await b })(), b = (async () => { await a })(), sleep(5).then(() => 1)])`,
      { value: 1 }
    ],
    "that leaves a writer behind refuses the next write": [
      `await Promise.race([tools.mail({ id: "old", ms: 4000 }), sleep(50)]); await tools.get(); await tools.put({ id: "new" })`,
      { error: /put: .*left behind/, outcomes: ["mail Unknown inDoubt", "put Failed"] }
    ]
  })
})

describe("the end of a program", () => {
  cases({
    "waits for work that nobody awaits": [
      `["a", "b"].forEach(async (id) => tools.put({ id: await tools.get({ id, ms: id === "a" ? 10 : 200 }) })); return 1`,
      { value: 1, lines: ["put a", "put b"] }
    ],
    "fails for a failure that nobody awaited": [`tools.fail(); return 1`, { error: /sold out/ }],
    "stops everything after an uncaught error": [
      `tools.put({ ms: 5000 }); await tools.fail()`,
      { error: /sold out/, outcomes: ["put Cancelled", "fail Failed"] }
    ],
    "comes if nothing can settle a promise": [`await new Promise(() => {})`, { error: /nothing can settle/ }],
    "returns any value in a readable form": [
      `const o = { map: new Map([["a", new Set([1n])]]), error: new TypeError("x"), later: tools.get({ id: "v" }), n: NaN }; o.self = o; return o`,
      { value: { map: { a: ["1"] }, error: "TypeError: x", later: "v", n: "NaN", self: "[circular]" } }
    ]
  })
})

describe("atomic", () => {
  cases({
    "undoes earlier calls, last first, when a later one fails": [
      `try { await atomic(async () => { const a = await tools.hold({ id: "a" }); await tools.hold({ id: a + "b" }); await tools.fail() }) }
       catch (e) { return [e.message, e.undone] }`,
      {
        value: ["fail: sold out", true],
        lines: ["hold a", "hold ab", "undo ab", "undo a"],
        outcomes: ["hold Succeeded undone", "hold Succeeded undone", "fail Failed"]
      }
    ],
    "refuses a tool without an undo": [
      `await atomic(async () => { await tools.hold({ id: "a" }); await tools.mail() })`,
      { error: /Refused: mail: it cannot be undone/, lines: ["hold a", "undo a"] }
    ],
    "undoes an inner block with the outer one": [
      `await atomic(async () => { await atomic(() => tools.hold({ id: "a" })); throw new Error("no") })`,
      { error: /Error: no/, lines: ["hold a", "undo a"], outcomes: ["hold Succeeded undone"] }
    ],
    "runs blocks in parallel, and undoes only the one that fails": [
      `await Promise.allSettled([atomic(() => tools.hold({ id: "a", ms: 300 })), atomic(async () => { await tools.hold({ id: "b" }); await tools.fail({ ms: 100 }) })])`,
      { lines: ["hold b", "undo b", "hold a"], millis: 300 }
    ],
    "is undone when it loses a race": [
      `await Promise.race([atomic(async () => { await tools.hold({ id: "a" }); await tools.hold({ ms: 300 }) }), sleep(10)]); await tools.put({ id: "after" })`,
      { lines: ["hold a", "undo a", "put after"] }
    ],
    "keeps one of two blocks that finish in the same instant": [
      `await Promise.any(["a", "b"].map((id) => atomic(() => tools.hold({ id, ms: 10 }))))`,
      {
        outcomes: expect.toSatisfy((all) => all.toSorted().join() === "hold Succeeded remain,hold Succeeded undone"),
        lines: [expect.anything(), expect.anything(), expect.stringMatching(/^undo/)]
      }
    ],
    "keeps one of two such blocks also if each has a timer": [
      `await Promise.any(["a", "b"].map((id) => timeout(99, atomic(() => tools.hold({ id, ms: 10 })))))
       await Promise.any(["c", "d"].map((id) => Promise.race([sleep(99), atomic(() => tools.hold({ id, ms: 10 }))])))`,
      { lines: expect.toSatisfy((all) => all.filter((line: string) => line.startsWith("undo")).length === 2) }
    ],
    "can await a call from outside, which it does not undo": [
      `const p = tools.hold({ id: "out", ms: 10 }); await atomic(async () => { await p; throw 1 }).catch(() => {})`,
      { lines: ["hold out"] }
    ],
    "covers calls that it did not await": [
      `await atomic(async () => { tools.hold({ id: "a" }); tools.fail({ ms: 10 }) }).catch(() => {})`,
      { lines: ["hold a", "undo a"] }
    ],
    "refuses a promise, whose calls have started outside": [
      `await atomic(tools.get())`,
      { error: /atomic needs a function/ }
    ]
  })
})

describe("the one-line helpers", () => {
  cases({
    "timeout stops its call": [
      `\nawait timeout(100, tools.put({ ms: 5000 }))`,
      { error: "line 2: TimeoutError: no result within 100 ms", lines: [], millis: 100 }
    ],
    "timeout passes a value on at once": [
      `return timeout(5000, () => tools.get({ id: "a" }))`,
      { value: "a", millis: 0 }
    ],
    "retry counts tries, and pauses between them": [
      `await retry(3, () => tools.fail())`,
      { error: /sold out/, outcomes: Array(3).fill("fail Failed"), millis: 300 }
    ],
    "retry and timeout combine": [
      `return retry(3, (n) => timeout(100, tools.get({ id: "try " + n, ms: n < 2 ? 5000 : 0 })))`,
      { value: "try 2" }
    ],
    "mapLimit keeps the limit and the order": [
      `return mapLimit([30, 10, 10, 10], 2, (ms, i) => tools.get({ id: "v" + i, ms }))`,
      { value: ["v0", "v1", "v2", "v3"], millis: 30 }
    ],
    "mapLimit starts nothing after a failure": [
      `await mapLimit([0, 1, 2, 3], 2, (i) => (i ? tools.put({ ms: 100 }) : tools.fail()))`,
      { error: /sold out/, outcomes: ["fail Failed", "put Cancelled"] }
    ],
    "clearTimeout frees the program": [`clearTimeout(setTimeout(() => tools.put(), 5000))`, { lines: [], millis: 0 }],
    "leave their names to the program": [
      `const timeout = 5, quorum = (a) => a + 1; function sleep() { return 1 } let retry = 2, atomic = 3; class advisory {}
       { const tools = { mine: () => 7 }, console = 1; return [timeout, quorum(1), sleep(), retry, atomic, tools.mine(), console] }`,
      { value: [5, 2, 1, 2, 3, 7, 1] }
    ]
  })
})

describe("time", () => {
  cases({
    "moves only with results, in UTC": [
      `const t = Date.now(); for (let i = 0; i < 1e5; i++); const still = Date.now() - t; await sleep(40); await tools.get({ ms: 2 })
       return [still, Date.now() - t, new Date(0).getHours()]`,
      { value: [0, 42, 0] }
    ]
  })
})
