/**
 * Without a schema, a replay gets the types of the first run. An instance keeps its data, and its lost members fail loudly.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Question, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import { z } from "zod"
import { ask, finish, inSession, read, runOnce } from "../replays.ts"

const marked = Contract.make({ effect: "additive", commit: "marked" })
const keepIt = Question.ask({ prompt: "Keep it?", schema: Schema.String })

/** Each way to store a value. `use` gets it in the first run, and again in a replay. */
const paths: Record<string, (value: unknown, use: (value: any) => void) => Effect.Effect<unknown, unknown>> = {
  "a tool": (value, use) => Effect.map(Fanout.run(read(Effect.succeed(value))), use),
  "a step": (value, use) => Effect.map(Session.step("get", Effect.succeed(value), { success: Schema.Unknown }), use),
  "a part": (value, use) =>
    inSession((session) => Effect.map(session.once(Effect.succeed(value), { success: Schema.Unknown }), use)),
  "a nested job": (value, use) => {
    const log = nestedLogs.get(use) ?? Log.memory()
    nestedLogs.set(use, log)
    return Effect.map(Session.run(Fanout.run(read(Effect.succeed(value))), { id: "inner", log }), use)
  },
  "a call in a handler": (value, use) =>
    Fanout.run(read(Effect.andThen(Effect.map(Fanout.run(read(Effect.succeed(value))), use), keepIt))),
  "a commit": (value, use) =>
    Fanout.run(Plan.effect(Effect.andThen(Effect.map(Commit.run(Effect.succeed(value)), use), keepIt), marked))
}
const nestedLogs = new Map<unknown, Log.Log>()

const replayed = Effect.fn(function* (value: unknown, path = "a tool", log = Log.memory()) {
  const seen: Array<any> = []
  yield* finish(
    Effect.andThen(
      paths[path]!(value, (value) => seen.push(value)),
      Fanout.run(ask("Go?"))
    ),
    log
  )
  assert.isAtLeast(seen.length, 2)
  return seen.at(-1)
})

const data = {
  expires: new Date("2020-01-01"),
  cents: 2n ** 70n,
  byDay: new Map([[new Date(0), new Set([1n, "1"])]]),
  odd: [NaN, -Infinity, undefined, "NaN", "2020-01-01T00:00:00.000Z", null],
  ...JSON.parse('{ "__proto__": null }')
}

for (const path of Object.keys(paths))
  it.effect(`${path} keeps dates, maps, sets and bigints`, () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* replayed(data, path), data)
      assert.deepStrictEqual(yield* replayed(data.expires, path), data.expires)
    })
  )

it.effect("a commit keeps bytes", () =>
  Effect.gen(function* () {
    for (const value of [Buffer.from("%PDF"), new Uint8Array([1]).buffer, { at: data.expires, pdf: Buffer.from("%") }])
      assert.deepStrictEqual(yield* replayed(value, "a commit"), value)
  })
)

it.effect("a result keeps URLs, options, errors and bytes", () =>
  Effect.gen(function* () {
    const value = [new URL("https://a.example/"), Option.some(new Map([[1, new Uint8Array(2)]])), Option.none()]
    assert.deepStrictEqual(yield* replayed(value), value)
    const { error } = yield* replayed({ error: Object.assign(new Error("late"), { at: data.expires }) })
    assert.instanceOf(error, Error)
    assert.deepStrictEqual([error.message, Reflect.get(error, "at")], ["late", data.expires])
  })
)

it.effect("a zod schema keeps a date, and rebuilds what it can", () =>
  Effect.gen(function* () {
    const value = { at: data.expires, price: new Price(5) }
    const success = z.object({ at: z.date(), price: z.any() })
    const Find = Tool.fromPromise("find", {
      success,
      contract: Contract.readOnly,
      execute: () => Promise.resolve(value)
    })
    const job = Session.run(Fanout.call(Find), { id: "s", log: Log.memory() })
    const { at, price } = yield* Effect.andThen(job, job)
    assert.deepStrictEqual([at, price.cents], [data.expires, 5])
  })
)

it.effect("an undo gets the types of its commit after a restart", () =>
  Effect.gen(function* () {
    const undone: Array<unknown> = []
    const compensate = ({ value }: Commit.Done) => Effect.sync(() => undone.push(value))
    const handler = Effect.all([Commit.run(Effect.succeed(data), { compensate }), keepIt, Effect.fail("no")])
    yield* finish(Fanout.run(Plan.atomic(Plan.effect(handler, Contract.compensable({ compensate: "atCommit" })))))
    assert.deepStrictEqual(undone, [Option.some(data)])
  })
)

class Price {
  readonly cents: number
  constructor(cents: number) {
    this.cents = cents
  }
  get isFree(): boolean {
    return this.cents === 0
  }
  format(): string {
    return `${this.cents} cents`
  }
}

describe("an instance", () => {
  it.effect("keeps its fields, its JSON and its text", () =>
    Effect.gen(function* () {
      class Decimal extends Price {
        toJSON(): string {
          return this.toString()
        }
        override toString(): string {
          return (this.cents / 100).toFixed(2)
        }
      }
      const value = { total: new Decimal(150), key: Redacted.make("s3cret") }
      const log = Log.memory()
      const again = yield* replayed(value, "a tool", log)
      assert.deepStrictEqual([again.total.cents, `${again.total}`], [150, "1.50"])
      assert.strictEqual(JSON.stringify(again), JSON.stringify(value))
      assert.notInclude(JSON.stringify(yield* log.read("s")), "s3cret")
    })
  )

  it.effect("keeps the getters of a class without methods, also through a second step", () =>
    Effect.gen(function* () {
      class Answer {
        readonly steps = [{ text: "hello", at: data.expires }]
        get last() {
          return this.steps.at(-1)
        }
        get itself() {
          return this
        }
        get output(): never {
          throw new Error("no output")
        }
      }
      const again = yield* replayed(yield* replayed(new Answer()), "a step")
      assert.deepStrictEqual(again.last, { text: "hello", at: data.expires })
    })
  )

  for (const [member, use] of [
    ["format", (price: Price): unknown => price.format()],
    ["isFree", (price: Price): unknown => price.isFree]
  ] as const)
    it.effect(`diverges at "${member}", undoes nothing, and continues with a schema`, () =>
      Effect.gen(function* () {
        const ledger: Array<string> = []
        const compensate = () => Effect.sync(() => ledger.push("undo"))
        const contract = Contract.request({ compensate })
        const handler = () => Effect.sync(() => (ledger.push("book"), new Price(5)))
        const job = (success: Schema.Codec<any, any>) =>
          Fanout.call(Tool.make("book", { success, contract, handler })).pipe(
            Effect.map(use),
            Effect.tap(Fanout.run(ask("Go?"))),
            Fanout.atomic
          )
        const log = Log.memory()
        assert.strictEqual(yield* runOnce(job(Schema.Unknown), log), "Suspended")
        const error = yield* Effect.flip(Session.run(job(Schema.Unknown), { id: "s", log }))
        assert.match(String(error), new RegExp(`^Diverged.*"${member}" of a stored Price.*success schema`))
        class StoredPrice extends Schema.Class<StoredPrice>("Price")({ cents: Schema.Int }) {
          readonly isFree = false
          format(): string {
            return `${this.cents} cents`
          }
        }
        assert.strictEqual(yield* finish(job(StoredPrice), log), use(new Price(5)))
        assert.deepStrictEqual(ledger, ["book"])
      })
    )

  it.effect("is no empty list, and no NaN, if its class has said how to convert it", () =>
    Effect.gen(function* () {
      class Page {
        readonly items = [1, 2];
        [Symbol.iterator](): Iterator<number> {
          return this.items.values()
        }
        [Symbol.toPrimitive](): number {
          return this.items.length
        }
      }
      for (const path of ["a tool", "a commit"]) {
        const again = yield* replayed(new Page(), path)
        assert.throws(() => Array.from(again), /cannot restore "Symbol.iterator" of a stored Page/)
        assert.throws(() => again > 1, /cannot restore "Symbol.toPrimitive" of a stored Page/)
      }
    })
  )

  it.effect("keeps the headers of a response, and names their lost method", () =>
    Effect.gen(function* () {
      // axios defines the methods of its headers as getters
      class AxiosHeaders {
        readonly etag = "7"
        get get() {
          return () => this.etag
        }
        [Symbol.iterator](): Iterator<unknown> {
          return Object.entries(this).values()
        }
      }
      const response = { status: 200, headers: new AxiosHeaders(), config: { headers: new AxiosHeaders() } }
      const again = yield* replayed(yield* replayed(response), "a step")
      assert.strictEqual(again.headers.etag, "7")
      assert.throws(() => again.headers.get("etag"), /cannot restore "get" of a stored AxiosHeaders/)
    })
  )

  it.effect("of a commit stores no field, and throws if the handler reads one", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const again = yield* replayed(Object.assign(new Price(5), { password: "s3cret" }), "a commit", log)
      assert.throws(() => again.cents, /cannot restore "cents" of a stored Price/)
      assert.notInclude(JSON.stringify(yield* log.read("s")), "s3cret")
    })
  )

  it.effect("of a commit is never sent as an empty object", () =>
    Effect.gen(function* () {
      for (const value of [new Price(5), { price: new Price(5) }]) {
        const again = yield* replayed(value, "a commit")
        assert.throws(() => JSON.stringify({ again }), /cannot restore .*pass it success/)
      }
    })
  )

  it.effect("of a commit may be the result of its handler, which then says what is lost", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const seen: Array<Price> = []
      const handler = Effect.tap(Commit.run(Effect.succeed(new Price(5))), keepIt)
      const job = Effect.map(Fanout.run(Plan.effect(handler, marked)), (price) => seen.push(price))
      assert.deepStrictEqual([yield* finish(job, log), yield* finish(job, log)], [1, 2])
      for (const price of seen) assert.throws(() => price.cents, /cannot restore "cents" of a stored Price/)
      assert.match(JSON.stringify(yield* Session.runs(log, "s")), /cannot restore .* of a stored Price/)
    })
  )

  for (const path of ["a tool", "a commit"])
    it.effect(`that is a response keeps its status, and no cookie, in ${path}`, () =>
      Effect.gen(function* () {
        const log = Log.memory()
        const response = new Response("{}", { status: 201, headers: { "set-cookie": "s3cret" } })
        const again = yield* replayed(response, path, log)
        assert.deepStrictEqual([again.status, again.ok], [201, true])
        assert.throws(() => again.json(), /cannot restore "json"/)
        assert.notInclude(JSON.stringify(yield* log.read("s")), "s3cret")
      })
    )
})
