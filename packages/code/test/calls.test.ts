/**
 * Every call of a program is a Toolscope call.
 */
import { Attempt, Contract, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import { describe, expect, it } from "vitest"
import { CodeMode } from "../src/index.ts"
import { inThisThread, run, world } from "./world.ts"
import { withMcpInfo } from "@toolscope/core/internal/shared/reports"

describe("a call whose outcome is unknown", () => {
  const hanging = (contract: Contract.Contract) => {
    const keys: Array<string> = []
    const handler = () =>
      Effect.flatMap(Attempt.current, ({ idempotencyKey }) =>
        keys.push(idempotencyKey) === 1 ? Effect.never : Effect.void
      )
    const parameters = Schema.Struct({ a: Schema.Finite, b: Schema.Finite })
    return { keys, tools: [Tool.make("send", { contract, parameters, timeout: 100, handler })] }
  }
  const acting = (repeat: "never" | "keyed" | "natural") =>
    Contract.make({ effect: "additive", interruption: "anywhere", repeat })
  const twice = `await tools.send({ a: 1, b: 2 }).catch(() => {})\nawait tools.send({ b: 2, a: 1 })`

  it("is not repeated, but one with other parameters starts", async () => {
    const { keys, tools } = hanging(acting("never"))
    const { error, outcomes } = await run(`${twice}.finally(() => tools.send({ a: 1, b: 3 }))`, { tools })
    expect(error).toMatch(/Refused: send: an equal call may already have happened/)
    expect([keys.length, outcomes]).toEqual([2, ["send Unknown inDoubt", "send Refused", "send Succeeded remain"]])
  })

  it("is not repeated with a new token for the same secret", async () => {
    const token = Schema.Struct({ token: Schema.Redacted(Schema.String) })
    const handler = () => Effect.succeed({ token: Redacted.make("hunter2") })
    const tools = [
      Tool.make("login", { contract: Contract.readOnly, success: token, handler }),
      Tool.make("send", { contract: acting("never"), parameters: token, timeout: 100, handler: () => Effect.never })
    ]
    const { outcomes } = await run(`await retry(3, async () => tools.send(await tools.login()))`, { tools })
    expect(outcomes).toEqual(["send Unknown inDoubt", "send Refused"])
  })

  it("holds the same call that waited for it", async () => {
    let count = 0
    const handler = () => (++count === 1 ? Effect.never : Effect.sleep(80))
    const tools = [Tool.make("send", { contract: acting("never"), timeout: 100, handler })]
    const code = `await Promise.allSettled([tools.send(), sleep(50).then(() => tools.send())]); await tools.send()`
    expect([(await run(code, { tools })).error, count]).toEqual([expect.stringMatching(/Refused/), 1])
  })

  it("is what retry reports", async () => {
    const { keys, tools } = hanging(acting("never"))
    const { error } = await run(`await retry(5, () => tools.send({ a: 1, b: 2 }))`, { tools })
    expect([keys.length, error]).toEqual([1, expect.stringMatching(/Unknown: send: .*It may have happened/)])
  })

  it.each([
    ["keyed", 1],
    ["natural", 2]
  ] as const)("is repeated if its contract is %s", async (repeat, distinctKeys) => {
    const { keys, tools } = hanging(acting(repeat))
    expect((await run(twice, { tools })).error).toBeUndefined()
    expect([keys.length, new Set(keys).size]).toEqual([2, distinctKeys])
  })

  it("is repeated once it has been undone", async () => {
    const { keys, tools } = hanging(
      Contract.make({ effect: "additive", interruption: "anywhere", compensate: () => Effect.void })
    )
    expect(
      (await run(`await retry(2, () => atomic(() => tools.send({ a: 1, b: 2 })))`, { tools })).error
    ).toBeUndefined()
    expect(keys).toHaveLength(2)
  })
})

describe("the fan-out around a program", () => {
  it("limits the concurrency of its calls", async () => {
    expect(
      await run(`await Promise.all([1, 2, 3, 4].map(() => tools.get({ ms: 100 })))`, { concurrency: 2 })
    ).toMatchObject({ millis: 200 })
  })

  it("gives each call its timeout, but not the program", async () => {
    const { error, millis } = await run(`await tools.get({ ms: 80 }); await sleep(500); await tools.get({ ms: 200 })`, {
      timeout: 100
    })
    expect([error, millis]).toEqual([expect.stringMatching(/no answer within 100 ms/), 680])
  })

  it("charges its calls to the budget", async () => {
    const { error, lines } = await run(`for (let i = 0; ; i++) await tools.put({ id: "p" + i })`, {
      budget: { attempts: 3 }
    })
    expect([error, lines]).toEqual([expect.stringMatching(/budget exceeded/), ["put p0", "put p1"]])
  })

  it("stops the program, runs no more of its code, undoes its open block, and lists its calls", async () => {
    const code = `await tools.put({ id: "a" })
      await atomic(async () => { try { await tools.hold({ id: "b" }); await tools.hold({ ms: 5000 }) } finally { await tools.hold({ id: "finally" }) } })`
    const { call, lines } = await run(code, { signal: AbortSignal.timeout(1_000) })
    expect(lines).toEqual(["put a", "hold b", "undo b"])
    expect(call.calls!.map(({ effects, tool }) => [tool, ...effects.map(({ state }) => state)])).toEqual([
      ["put", "committed"],
      ["hold", "compensated"],
      ["hold"]
    ])
  })

  it("fails, and undoes the open block, if a request dies on the host", async () => {
    const { lines, tools } = world()
    const Odd = Tool.make("odd", { contract: Contract.readOnly, handler: () => Effect.void })
    const code = `await atomic(async () => { await tools.hold({ id: "a" }); await describeTools("odd") })`
    const program = CodeMode.run(code, [...tools, Odd])
    Object.assign(Odd, { description: undefined })
    const error = await Effect.runPromise(Effect.flip(program).pipe(inThisThread()) as Effect.Effect<any>)
    expect([error.message, lines]).toEqual([expect.stringMatching(/the handler died/), ["hold a", "undo a"]])
  })

  it("is made by CodeMode.run, whose error is the program's", async () => {
    const error = await Effect.runPromise(
      Effect.flip(CodeMode.run(`throw new Error("no")`, world().tools)).pipe(inThisThread()) as Effect.Effect<any>
    )
    expect([error._tag, error.message]).toEqual(["CodeError", "line 1: Error: no"])
  })
})

describe("the list of calls", () => {
  it.each([
    ["a number that JSON lacks", `return JSON.rawJSON("1e999")`],
    ["a very deep value", `let a = []; for (let i = 0; i < 5000; i++) a = [a]; return a`],
    ["an error with a false line", `throw Object.assign(new Error(), { stack: " program:" + "9".repeat(30) })`],
    ["a value that throws when it is read", `return { get a() { return JSON.parse("{") } }`],
    ["a sleep that got past its check", `Number.isFinite = () => true; await sleep(NaN)`]
  ])("survives %s", async (_, code) => {
    const { error = "", outcomes } = await run(`await tools.put(); ${code}`)
    expect(outcomes).toEqual(["put Succeeded remain"])
    expect(error).not.toMatch(/Nothing ran/)
  })

  it("leaves out a read that only the hint of its server vouches for", async () => {
    const Look = Tool.make("look", { contract: Contract.unknown, handler: () => Effect.void })
    const tools = [withMcpInfo(Look, { server: "files", onlyReads: true, timeout: 0, asksIfPossible: false })]
    expect((await run(`await tools.look()`, { tools })).outcomes).toEqual([])
  })

  it("stays short if a name or an error is long, and keeps the warning", async () => {
    const handler = () => Effect.fail("e".repeat(1e5))
    const Loud = Tool.make("loud", { contract: Contract.irreversible, failure: Schema.String, handler })
    const { calls } = await run(`await Promise.allSettled([tools.loud(), tools["x".repeat(1e5)]()])`, { tools: [Loud] })
    expect(JSON.stringify(calls).length).toBeLessThan(3_000)
    expect(calls[0].message).toMatch(/e…\. The error does not say whether/)
  })
})

describe("data", () => {
  const reads = { contract: Contract.readOnly }

  it("keeps every digit, in both directions", async () => {
    const Next = Tool.make("next", {
      ...reads,
      parameters: Schema.Struct({ id: Schema.BigInt }),
      handler: ({ id }) => Effect.succeed({ id: id + 1n, large: 1e20 })
    })
    const code = `const { id, large } = await tools.next({ id: 4100200300400500601n }); return [(await tools.next({ id })).id, large / 10]`
    expect(await run(code, { tools: [Next] })).toMatchObject({ value: ["4100200300400500603", 1e19] })
  })

  it("passes a secret from tool to tool, but never to the program", async () => {
    const token = Schema.Struct({ token: Schema.Redacted(Schema.String) })
    const Login = Tool.make("login", {
      ...reads,
      success: token,
      handler: () => Effect.succeed({ token: Redacted.make("hunter2") })
    })
    const Use = Tool.make("use", {
      ...reads,
      parameters: token,
      handler: ({ token }) => Effect.succeed(Redacted.value(token).length)
    })
    const code = `const { token } = await tools.login(); return [token, await tools.use({ token }), await tools.get({ id: token }).catch(String)]`
    const { call, value } = await run(code, { tools: [Login, Use] })
    expect(value).toEqual([
      "<redacted #1>",
      7,
      "Refused: get: a secret may only be passed to a parameter that is a secret too"
    ])
    expect(JSON.stringify(call)).not.toContain("hunter2")
    for (const stale of ["<redacted>", "<redacted #1>"])
      expect((await run(`await tools.use({ token: "${stale}" })`, { tools: [Use] })).error).toMatch(
        /stands for no secret/
      )
    const joined = `const { token } = await tools.login(); await tools.use({ token: "Bearer " + token })`
    expect((await run(joined, { tools: [Login, Use] })).error).toMatch(
      /Refused: use: a secret cannot be part of a text/
    )
  })

  it("never becomes an empty object or null on its way out", async () => {
    const Echo = Tool.make("echo", { ...reads, parameters: Schema.Unknown, handler: Effect.succeed })
    const code = `const odd = () => [new Error("e"), /a/g, new Map([[1, 2]]).keys(), new Uint8Array(1), new Map([[{ k: 1 }, 2]])]
      return [odd(), await tools.echo(odd()), await tools.echo({ at: new Date("soon") }).catch(String)]`
    const shown = ["Error: e", "/a/g", [1], [0], [[{ k: 1 }, 2]]]
    expect((await run(code, { tools: [Echo] })).value).toEqual([
      shown,
      shown,
      expect.stringMatching(/"at" is an invalid date/)
    ])
  })

  it("hides the place of a handler's bug", async () => {
    const Bug = Tool.make("bug", { ...reads, handler: () => Effect.die(new Error("oops")) })
    const { value } = await run(`return tools.bug().catch((e) => JSON.stringify([e.message, e.details]))`, {
      tools: [Bug]
    })
    expect(value).toMatch(/oops/)
    expect(value).not.toMatch(/calls\.test/)
  })
})
