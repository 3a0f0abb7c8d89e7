/**
 * With `agree: true`, a quorum compares results by content, even if no schema has encoded them.
 */
import { assert, describe, it } from "@effect/vitest"
import { Fanout, Plan } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Redacted from "effect/Redacted"
import { reading } from "../support.ts"

class Money {
  readonly #cents: number
  constructor(cents: number) {
    this.#cents = cents
  }
  toJSON() {
    return this.#cents
  }
}

class Quote {
  readonly price: Money
  constructor(cents: number) {
    this.price = new Money(cents)
  }
}

class Price {
  readonly currency = "EUR"
  readonly #cents: number
  constructor(cents: number) {
    this.#cents = cents
  }
  get cents() {
    return this.#cents
  }
}

const agree = (...values: ReadonlyArray<unknown>) => {
  const calls = values.map((value) => Plan.effect(Effect.succeed(value), reading))
  return Effect.isSuccess(Fanout.run(Plan.quorum(2, calls, { agree: true })))
}

const kinds: Record<string, (n: number) => unknown> = {
  "objects with private fields": (n) => new Money(n),
  "nested objects with private fields": (n) => ({ quotes: [new Quote(n)] }),
  "maps of objects with private fields": (n) => new Map([["price", new Money(n)]]),
  "sets of objects with private fields": (n) => new Set([new Money(n)]),
  "Options of objects with private fields": (n) => Option.some(new Money(n)),
  "objects with getters": (n) => new Price(n),
  "symbol keys": (n) => ({ id: 1, [Symbol.for("n")]: n }),
  "shared references": (n) => {
    let tree: object = { n }
    for (let depth = 0; depth < 40; depth++) tree = { left: tree, right: tree }
    return tree
  },
  URLs: (n) => new URL(`https://example.com/${n}`),
  buffers: (n) => new Uint8Array([n]).buffer,
  secrets: (n) => Option.some(Redacted.make(n)),
  errors: (n) => new Error(`code ${n}`),
  cycles: (n) => {
    const node = { n, next: {} }
    return (node.next = node)
  }
}

describe("a quorum that must agree", () => {
  for (const [kind, make] of Object.entries(kinds))
    it.effect(`compares ${kind} by their content`, () =>
      Effect.gen(function* () {
        assert.deepStrictEqual([yield* agree(make(1), make(1)), yield* agree(make(1), make(999))], [true, false])
      })
    )

  it.effect("treats a value and its JSON as equal, because only the JSON survives a restart", () =>
    Effect.gen(function* () {
      const value = { at: new Date(0), note: undefined, quote: new Quote(3) }
      assert.isTrue(yield* agree(value, JSON.parse(JSON.stringify(value))))
    })
  )
})
