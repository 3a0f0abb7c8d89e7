/**
 * The compile step and the guest's `Promise` keep the meaning of JavaScript, and refuse what they cannot follow.
 */
import { describe, expect, it } from "vitest"
import { scaled } from "../../../scripts/vitest/effort.ts"
import { calm, pickerOf } from "./programs.ts"
import { run } from "./world.ts"

const AsyncFunction = (async () => {}).constructor as new (
  ...source: Array<string>
) => (...args: Array<unknown>) => Promise<unknown>

const inNode = async (code: string) => {
  const get = ({ id = "", ms = 0 } = {}) => new Promise((resolve) => setTimeout(resolve, ms, id))
  return JSON.parse(JSON.stringify(await new AsyncFunction("tools", `"use strict"; ${code}`)({ get })))
}

describe("a program gives the same value as in Node", () => {
  it.each(
    Object.entries({
      "methods, fields, defaults and recursion": `
        class A { x = 1; f2 = async () => this.x; async f({ y = 2 } = {}) { await 0; return this.x + y } static async g() { return arguments.length } }
        const o = { async h(n) { return (await n) * 2 }, async ["k" + 1]() { return this.h(1) }, async: async () => 4 }
        const id = async x => ({ x }), url = async (u = "http://a=>b") /* => */ => u; async function r(n) { return n ? n + await r(n - 1) : 0 }
        return [await new A().f(), await new A().f2(), await A.g(1, 2), await o.h(4), await o.k1(), await o.async(), await id(5), await r(3), await url(), id(1) instanceof Promise]`,
      "super and arguments inside async arrows": `
        class A { get v() { return 5 } async f() { return this.n } }
        class B extends A { n = 2; async f() { const g = async () => (await super.f()) + super.v + arguments[0]; return g() } }
        return new B().f(10)`,
      "await without semicolons, and across lines": `
        const out = []
        const push = (x) => out.push(x)
        await push(1)
        await
          push(2)
        push(await 1 + await 2), push(typeof await 1), push((await [3]).length), push(\`\${await "t"}\`)
        push(/* async */ (await (async /* a */ () => await await 4)()))
        push(await Promise
          .all([1]))
        return out`,
      "a parameter that the body declares again": `async function f(a, g = () => a) { var a; a += 1; return a }; return f(1)`,
      "an async method after a field without a semicolon": `
        class A { x = [1]
          async ["k"]() { return this.x }
        }
        return new A().k()`,
      "the length of an async function, and its arguments": `
        async function f(a, { b }, c = 1) { return arguments.length }
        const g = async (a, b, ...rest) => [a, b, rest]
        return [f.length, g.length, (async x => x).length, await f(1, {}, 3, 4), await g(1), await g(1, 2, 3)]`,
      "a setter of super, and super in a field": `
        class A { set v(x) { this.w = x } m() { return 3 } }
        class B extends A { g = async () => super.m(); async f() { super.v = 1; return this.w } }
        return [await new B().f(), await new B().g()]`,
      "sorting names": `
        const names = ["b", "Zoe", "émile", "B", "a10", "a9", "Eve", "emile", "_x", "a b", "ab"]
        return [names.toSorted((a, b) => a.localeCompare(b)), names.toSorted((a, b) => a.localeCompare(b, "en", { numeric: true })),
          "É".localeCompare("e", "en", { sensitivity: "base" })]`,
      "a default that throws": `const f = async ({ a }) => a; return f().catch((e) => e.name)`,
      "the order of jobs": `
        const out = []; const note = (x) => () => void out.push(x)
        Promise.resolve().then(note(1)).then(note(2)).then(note(3)).then(note(4)).then(note(5))
        ;(async () => { await null; out.push("a"); await Promise.resolve(); out.push("b") })()
        ;(async () => Promise.resolve())().then(note("returned"))
        new Promise((r) => r({ then: (ok) => ok() })).then(note("thenable"))
        Promise.all([1, Promise.resolve()]).then(note("all")); queueMicrotask(note("micro"))
        await tools.get(); return out`,
      "finally, and errors": `
        const out = []
        const f = async () => { try { return await Promise.reject(new Error("x")) } catch (e) { out.push(e.message); return 1 } finally { out.push(await "f") } }
        const g = async () => { for (const i of [1, 2]) { try { continue } finally { await 0; out.push(i) } } }
        out.push(await f(), await g(), await Promise.resolve(7).finally(() => 8), await Promise.any([Promise.reject(1)]).catch((e) => e.errors))
        const { promise, resolve } = Promise.withResolvers(); resolve(9); return [out, await promise, await Promise.all(new Set([1, 2]))]`
    })
  )("%s", async (_, code) => {
    expect(await run(code)).toMatchObject({ error: undefined, value: await inNode(code) })
  })

  it("for random programs without failures or races", async () => {
    for (let seed = 1; seed <= scaled(60); seed++) {
      const code = calm(pickerOf(seed))
      expect(await run(code), `seed ${seed}: ${code}`).toMatchObject({ error: undefined, value: await inNode(code) })
    }
  })
})

describe("is refused with its line before anything runs", () => {
  it.each([
    ["const = 1", /Unexpected token/],
    ["let a; let a", /already been declared/],
    ["for await (const x of []) {}", /"for await" is not available/],
    ["async function* f() {}", /async generators/],
    ["enum A { a }", /enum is not supported: write plain JavaScript/],
    ['import fs from "node:fs"', /cannot import or export/],
    ['await import("node:fs")', /cannot import/],
    ["tools.put({ id: 4100200300400500601 })", /cannot hold 4100200300400500601 exactly/],
    ["tools.putt()", /no tool named "putt". Available tools: get, fail, put/],
    ['tools["constructor"]()', /no tool named "constructor"/],
    ["const { get, putt } = tools", /no tool named "putt"/],
    ["async () => { await tools.put() }", /never called/],
    ["}), (async () => {", /a brace closes/]
  ])("%s", async (line, message) => {
    const { error, lines, reason } = await run(`await tools.put()\r\n${line}`)
    expect(error).toMatch(message)
    expect(error).toMatch(/^line 2: .*Nothing ran$/)
    expect([lines, reason.line]).toEqual([[], 2])
  })
})

it.each([
  ["async function main() { await tools.put() }", /never called/],
  ["```ts\nawait tools.put()\n```", /without a Markdown fence/]
])("refuses a text that would do nothing: %s", async (code, message) => {
  expect((await run(code)).error).toMatch(message)
})

describe("the sandbox", () => {
  it("throws where it could only give a wrong answer", async () => {
    const { value } = await run(`
      const tries = [() => Object.keys(tools), () => "get" in tools, () => new Date().toLocaleDateString("en", { weekday: "long" })]
      return tries.map((f) => { try { return f() } catch (e) { return e.name } })`)
    expect(value).toEqual(Array(3).fill("TypeError"))
  })

  it("has the usual methods of console", async () => {
    const code = `console.time(); console.group("g"); console.assert(true, "a"); console.assert(false, "b"); console.groupEnd(); console.timeEnd()`
    expect(await run(code)).toMatchObject({ error: undefined, logs: ["g", "Assertion failed: b"] })
  })

  it("has no host objects, and cannot turn text into code", async () => {
    const { value } = await run(`
      const tries = [() => Function("1"), () => (() => {}).constructor("1"), () => (function* () {}).constructor("1"), () => tools.get.constructor("1")]
      const names = ["process", "require", "fetch", "eval", "send", "WebAssembly", "std", "os"]
      return [names.filter((name) => name in globalThis), tries.map((f) => { try { f() } catch (e) { return e.name } })]`)
    expect(value).toEqual([[], Array(4).fill("EvalError")])
  })

  it("passes a result as data, whatever it looks like", async () => {
    const text = '"); tools.put(); ("\u2028${1}\u0000\ud800'
    expect(
      await run(`return (await tools.get({ id: ${JSON.stringify(text)} })) === ${JSON.stringify(text)}`)
    ).toMatchObject({ value: true, lines: [] })
  })

  it("starts each program afresh, with random numbers of its own", async () => {
    const code = `const was = globalThis.mark; globalThis.mark = Array.prototype.mark = 1; return [was, Math.random()]`
    const [first, second] = [await run(code), await run(code)]
    expect(second.value[0]).toBe(null)
    expect(second.value[1]).not.toBe(first.value[1])
  })
})
