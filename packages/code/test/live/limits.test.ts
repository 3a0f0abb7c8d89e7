/**
 * Programs in real worker threads, against their limits.
 */
import * as Effect from "effect/Effect"
import { describe, expect, it } from "vitest"
import type { CodeMode } from "../../src/index.ts"
import { endOf, programOf, world } from "../world.ts"

const run = async (code: string, sandbox: CodeMode.Limits = {}, signal?: AbortSignal) => {
  const { lines, tools } = world()
  return { ...endOf(await Effect.runPromise(programOf(code, tools, { sandbox, ...(signal && { signal }) }))), lines }
}

/** Compares billions of characters inside one built-in function, which the engine cannot interrupt. */
const longBuiltIn = `"a".repeat(4e6).indexOf("a".repeat(1e5) + "b")`

describe("a program past a limit ends with its calls stopped, its block undone and its logs kept", () => {
  it.each([
    ["an endless loop", "for (;;) try { for (;;); } catch {}", "time"],
    ["an endless loop of awaits", "for (;;) await 0", "time"],
    ["a regular expression that backtracks", `/(a+)+$/.test("a".repeat(50) + "b")`, "time"],
    ["one long built-in", longBuiltIn, "time"],
    ["a memory bomb", "const all = []; for (;;) try { all.push(new Uint8Array(1e6)) } catch {}", "memory"],
    ["too many calls", "for (;;) tools.get()", "calls"]
  ])("%s", async (_, line, limit) => {
    const code = `tools.put({ ms: 60000 }); await atomic(async () => { await tools.hold({ id: "a" }); console.log("before"); await sleep(1);\n${line} })`
    expect(await run(code, { time: 500, calls: 50 })).toMatchObject({
      reason: { _tag: "LimitExceeded", limit },
      lines: ["hold a", "undo a"],
      outcomes: ["put Cancelled", "hold Succeeded undone"],
      logs: ["before"]
    })
  })
})

it("limits the source, the value, the logs and the stack", async () => {
  expect((await run("return 1 + 1", { source: 5 })).error).toMatch(/longer than 5 characters, so nothing ran/)
  expect(await run(`await tools.put(); return "x".repeat(100)`, { output: 50 })).toMatchObject({
    error: "the program returned more than 50 characters. Return only what you need",
    outcomes: ["put Succeeded remain"]
  })
  expect((await run(`for (let i = 0; i < 1000; i++) console.log("abcd")`, { logs: 7 })).logs).toEqual([
    "abcd",
    "ab… [the logs end here, after 7 characters]"
  ])
  for (const stack of [64 << 10, 512 << 10])
    expect((await run("const f = () => f() + 1\nf()", { stack })).error).toBe(
      "line 1: RangeError: Maximum call stack size exceeded"
    )
})

it("runs other programs after one has overflowed the parser's stack", async () => {
  const waiting = run(`await tools.put({ id: "a" }); await sleep(300); return 1`)
  const [deep, next] = await Promise.all([run("[".repeat(20_000) + "]".repeat(20_000)), run("return 2 as number")])
  expect(deep.error).toBe("the program nests too deeply. Nothing ran")
  expect([await waiting, next]).toMatchObject([{ value: 1, lines: ["put a"] }, { value: 2 }])
})

it("lets other programs go on, with their state, while one hangs in a built-in", async () => {
  const controller = new AbortController()
  const other = run(
    `const r = Math.random(), seen = []; for (let i = 0; i < 10; i++) seen.push(await tools.put({ id: i + ":" + r, ms: 50 })); return seen`
  )
  const hanging = run(`await sleep(100); ${longBuiltIn}`, { time: "10 minutes" }, controller.signal)
  const { lines, value } = await other
  expect(lines).toEqual(value.map((id: string) => `put ${id}`))
  expect(new Set(value.map((id: string) => id.split(":")[1])).size).toBe(1)
  controller.abort()
  expect((await hanging).call.outcome).toBe("Cancelled")
  expect((await run("return 1")).value).toBe(1)
})
