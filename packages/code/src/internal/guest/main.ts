/**
 * Sets the globals of a program, and exports the two functions that the sandbox calls.
 */
import { atomic, proceed, startProgram } from "./blocks.ts"
import { shield } from "./branch.ts"
import { advisory, owning, quorum, statics, timeout } from "./combinators.ts"
import { clearTimeout, mapLimit, queueMicrotask, retry, setTimeout } from "./helpers.ts"
import { textOf } from "./json.ts"
import { patchLocales } from "./locale.ts"
import { Promise, promiseOf, task } from "./promise.ts"
import { answer, call, describe, send, sleep } from "./requests.ts"
import { setVersion } from "./versions.ts"

/** The functions that the compiled program calls. */
const runtime = {
  task,
  shield,
  owning,
  owningMember: (receiver: Readonly<Record<string, unknown>>, name: string): unknown =>
    owning(receiver[name], receiver),
  same: (value: unknown): unknown => value,
  /** The prototype through which `super` in a generator reaches the `super` of the async function that it replaces. */
  forwarding: (get: (key: PropertyKey) => unknown, set: (key: PropertyKey, value: unknown) => void): object =>
    new Proxy({}, { get: (_, key) => get(key), set: (_, key, value) => (set(key, value), true) })
}

/** The language and its libraries read these keys of any object. */
const isProtocol = (key: string | symbol): key is symbol =>
  typeof key === "symbol" || key === "then" || key === "toJSON"

/** The list of tools may change before a replay, so a program cannot read it. */
const unlisted = (): never => {
  throw new TypeError("a program cannot list its tools: their names are in the description of run_code")
}

const tools = new Proxy(
  {},
  {
    get: (_, name) => (isProtocol(name) ? undefined : (params: unknown) => call(name, params)),
    has: unlisted,
    ownKeys: unlisted
  }
)

const log = (...values: ReadonlyArray<unknown>): void => send("log", { text: values.map(textOf).join(" ") })

const console = {
  ...Object.fromEntries(
    ["log", "info", "warn", "error", "debug", "trace", "dir", "table", "group"].map((name) => [name, log])
  ),
  ...Object.fromEntries(["groupEnd", "time", "timeLog", "timeEnd"].map((name) => [name, () => {}])),
  assert: (holds: unknown, ...values: ReadonlyArray<unknown>) =>
    holds ? undefined : log("Assertion failed:", ...values)
}

patchLocales()
Object.assign(Promise, statics)
Object.assign(globalThis, {
  ...{ Promise, tools, quorum, advisory, atomic, timeout, retry, mapLimit, setTimeout, clearTimeout, queueMicrotask },
  sleep: (millis: unknown) => promiseOf(sleep(millis)),
  describeTools: describe,
  console
})

// These would escape the compile step, use the engine's own promises, or differ on replay.
for (const name of ["eval", "WeakRef", "FinalizationRegistry", "AsyncDisposableStack", "performance"])
  Reflect.deleteProperty(globalThis, name)
Reflect.deleteProperty(Array, "fromAsync")
function noCode(): never {
  throw new EvalError("a program cannot turn text into code")
}
noCode.prototype = Function.prototype
for (const prototype of [Function.prototype, Object.getPrototypeOf(function* () {}) as object])
  Object.defineProperty(prototype, "constructor", { value: noCode })
Object.assign(globalThis, { Function: noCode })

/** SplitMix32. The engine's own generator would be the same in every copy of the sandbox's snapshot. */
const randomFrom = (seed: number): (() => number) => {
  const next = (): number => {
    let bits = (seed = (seed + 0x9e3779b9) | 0)
    bits = Math.imul(bits ^ (bits >>> 16), 0x21f0aaad)
    bits = Math.imul(bits ^ (bits >>> 15), 0x735a2d97)
    return (bits ^ (bits >>> 15)) >>> 0
  }
  return () => ((next() >>> 5) * 2 ** 26 + (next() >>> 6)) / 2 ** 53
}

export const start = (program: (given: typeof runtime) => () => unknown, seed: number, version: number): void => {
  setVersion(version)
  Math.random = randomFrom(seed)
  startProgram(program(runtime))
  proceed()
}

export const receive = (id: number, isOk: boolean, json: string): void => {
  answer(id, isOk, json)
  proceed()
}
