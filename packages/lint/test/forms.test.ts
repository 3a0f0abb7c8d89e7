/**
 * Ways to write the same code. Unlike the corpus, which measures rates, each of these must get exactly its findings.
 */
import { assert, it } from "@effect/vitest"
import { Audit } from "../src/index.ts"

const imports = `import { Contract, Tool } from "@toolscope/core"\nimport * as Effect from "effect/Effect"\n`
const post = `fetch("/orders", { method: "POST", body })`
const order = `Effect.promise(() => ${post})`
const keyed = (key: string) => `fetch("/orders", { method: "POST", headers: { "Idempotency-Key": ${key} } })`
const marked = `Contract.make({ effect: "additive", commit: "marked" })`
const tool = (contract: string, body = post) =>
  `Tool.fromPromise("t", { contract: ${contract}, execute: (_, { commit }) => ${body} })`

const cases: Record<string, Record<string, string>> = {
  "no-unsafe-retry": {
    "a change earlier in a pipe": `read.pipe(Effect.andThen(${order}), Effect.retry({ times: 3 }))`,
    "a retry that Effect.fn applies": `Effect.fn("f")(function* () { yield* ${order} }, Effect.retry({ times: 3 }))`,
    "beside a non-null decorator": `class A { @d! x = 1; @d!.b() y = 2 }; pRetry(() => ${post})`,
    "beside a chained decorator": `class A { @a().b() x = 1 }; pRetry(() => ${post})`,
    "beside a decorated abstract class": `export default @d abstract class A { abstract x: 1 }; pRetry(() => ${post})`,
    "a loop over attempts": `for (const attempt of [1, 2]) try { await ${post} } catch {}`,
    "a comment about idempotence": `pRetry(() => /* not idempotent */ ${post})`,
    "a new key in each attempt": `pRetry(() => ${keyed("crypto.randomUUID()")})`,
    "options in a constant": `const init = { method: "POST" }; pRetry(() => fetch("/orders", init))`,
    "the global fetch": `pRetry(() => globalThis.${post})`
  },
  "no-ungated-write": {
    "a handler made by Effect.fn": `Tool.make("t", { contract: Contract.readOnly, handler: Effect.fn("t")(function* () { yield* ${order} }) })`,
    "a contract in a constant": `const own = ${marked}; ${tool("own")}`,
    "a contract that spreads a preset": tool("{ ...Contract.readOnly, ...extra } as const"),
    "a contract in single quotes": tool("Contract.make({ effect: 'none' })")
  },
  "require-contract": {
    "a handler made by Effect.fnUntraced": `Tool.make("t", { handler: Effect.fnUntraced(function* () {}) })`
  },
  nothing: {
    "a change after the retry in a pipe": `read.pipe(Effect.retry({ times: 3 }), Effect.andThen(${order}))`,
    "a key that a helper sends": `const send = (key) => ${keyed("key")}; pRetry(() => send(id))`,
    "a gate in a helper": `const send = (commit) => commit(() => ${post}); ${tool(marked, "send(commit)")}`,
    "a fresh request id beside a key": `pRetry(() => fetch("/orders", { method: "POST", idempotencyKey, requestId: randomUUID() }))`,
    "a key in a private field": `class Shop { #idempotencyKey; send = () => pRetry(() => fetch("/orders", { method: "POST", key: this.#idempotencyKey })) }`,
    "a loop over a queue that starts empty": `const retryQueue = []; for (const body of retryQueue) try { await ${post} } catch {}`,
    "a loop over other attempts": `for (const attempt of quizAttempts) try { await ${post} } catch {}`,
    "a word in an undo": tool('Contract.make({ effect: "additive", compensate: () => Option.none() })'),
    "a comment in a contract": tool('Contract.make({ effect: "additive" /* not readOnly */ })')
  }
}

for (const [rule, forms] of Object.entries(cases))
  for (const [form, code] of Object.entries(forms))
    it(`${rule} reports ${form}`, () => {
      const found = Audit.text(imports + code).findings.map(({ rule }) => rule)
      assert.deepStrictEqual(
        found.filter((name) => name !== "no-ignored-signal"),
        rule === "nothing" ? [] : [rule]
      )
    })
