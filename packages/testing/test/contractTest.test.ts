import { assert, describe, it } from "@effect/vitest"
import { Attempt, Commit, Contract, Tool } from "@toolscope/core"
import { ContractTest, Ledger, Zoo } from "@toolscope/testing"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as nodeTest from "node:test"
import * as vitest from "vitest"
import { liars } from "./contractTestLiars.ts"
import { Bank, honest, optionsOf, world } from "./contractTestTools.ts"

const failed = ({ checks }: ContractTest.Result) => checks.filter(({ status }) => status === "failed")
const named = (checks: ReadonlyArray<ContractTest.Check>) => checks.map(({ name }) => name)

describe("a tool whose contract is true", () => {
  for (const [name, subject] of Object.entries(honest)) {
    it.effect(`passes every check, and none of them is skipped: ${name}`, () =>
      Effect.gen(function* () {
        const result = yield* ContractTest.check(subject.tool, optionsOf(subject))
        const others = result.checks.filter(({ status }) => status !== "passed")
        assert.deepStrictEqual(named(others), [], ContractTest.show(result))
        assert.isTrue(result.passed)
      })
    )
  }

  for (const name of ["answers", "commits", "guarded", "tidies", "slowToStop", "deafPromise"] as const) {
    it.effect(`passes if it is an animal of the zoo: ${name}`, () =>
      Effect.gen(function* () {
        const { does, tool } = Zoo.animals[name]
        const committed = ({ records }: Ledger.Ledger) =>
          new Set(records.filter(({ what }) => what === "committed").map(({ key }) => key))
        const result = yield* ContractTest.check(Zoo.tools[tool], {
          params: does,
          clock: "test",
          world: {
            make: Effect.sync(Ledger.memory),
            look: (ledger) => Effect.sync(() => committed(ledger)),
            layer: (ledger) => Layer.succeed(Ledger.Current, ledger)
          }
        })
        assert.isTrue(result.passed, ContractTest.show(result))
        assert.isAbove(result.stops.tried, 5)
      })
    )
  }
})

describe("a tool whose contract is false", () => {
  for (const [name, liar] of Object.entries(liars)) {
    it.effect(`is caught by ${liar.fails.join(" and ")}: it ${name}`, () =>
      Effect.gen(function* () {
        const result = yield* ContractTest.check(liar.tool, optionsOf(liar))
        const [first, ...rest] = failed(result)
        assert.deepStrictEqual(named([first!, ...rest]), liar.fails, ContractTest.show(result))
        assert.isFalse(result.passed)
        assert(first?.status === "failed")
        assert.match(first.seen, liar.seen)
        assert.match(first.todo, liar.todo)
      })
    )
  }

  it("is caught by every check at least once", () => {
    const caught = new Set(Object.values(liars).flatMap(({ fails }) => fails))
    const asked = Object.values(honest).map((subject) =>
      Effect.runPromise(ContractTest.check(subject.tool, optionsOf(subject)))
    )
    return Promise.all(asked).then((results) => {
      const names = new Set(results.flatMap(({ checks }) => named(checks)))
      // this check is about the world itself: see below
      names.delete("fresh")
      assert.deepStrictEqual([...caught].sort(), [...names].sort())
    })
  })
})

const marked = (bank: Bank) =>
  Tool.make("pay", {
    contract: Contract.make({ effect: "additive", commit: "marked" }),
    handler: () =>
      Effect.gen(function* () {
        yield* Effect.sleep(10)
        yield* Commit.run((key) => Effect.andThen(Effect.sleep(20), bank.pay(key)))
        yield* Effect.sleep(30)
      })
  })

describe("the points at which a contract test stops a tool", () => {
  it.effect("lie before, inside and after its gate", () =>
    Effect.gen(function* () {
      const { millis, stops } = yield* ContractTest.check(marked, { params: {}, world, clock: "test" })
      const { after, before, inside } = stops.gate!
      for (const count of [before, inside, after]) assert.isAbove(count, 5)
      assert.strictEqual(before + inside + after, stops.tried)
      assert.strictEqual(inside + after, stops.acted)
      assert.strictEqual(millis.undisturbed, 60)
      // a stop never interrupts the commit or what follows it, so it waits at most from the middle of the commit to the end
      assert.isAtMost(millis.stopped!.max, 50)
      assert.isAbove(millis.stopped!.max, 30)
    })
  )

  for (const stops of [1, 4, 12]) {
    it.effect(`do not exceed the requested number, and include some around the gate: ${stops}`, () =>
      Effect.gen(function* () {
        const result = yield* ContractTest.check(marked, { params: {}, world, clock: "test", stops })
        assert.isAtMost(result.stops.tried, stops)
        assert.isAbove(result.stops.tried, 0)
        assert.isDefined(result.stops.gate)
        if (stops === 12) for (const count of Object.values(result.stops.gate ?? {})) assert.isAbove(count, 0)
      })
    )
  }

  it.effect("end when the tool has been left behind for the third time", () =>
    Effect.gen(function* () {
      const deaf = Tool.make("deaf", {
        contract: Contract.readOnly,
        handler: () => Effect.uninterruptible(Effect.sleep("9 seconds"))
      })
      const result = yield* ContractTest.check(deaf, { params: {}, world, clock: "test" })
      assert.isTrue(result.stops.gaveUp)
      assert.deepStrictEqual(named(failed(result)), ["interruption"])
    })
  )
})

class Desk extends Context.Service<Desk, { readonly note: (text: string) => Effect.Effect<void> }>()("test/Desk") {}

describe("the world of a contract test", () => {
  it.effect("gives the tool new services for each run, and closes them", () =>
    Effect.gen(function* () {
      let open = 0
      const Note = Tool.make("note", {
        parameters: Schema.Struct({ text: Schema.String }),
        contract: Contract.idempotent
      })
      const handler = Note.toLayer(({ text }) => Desk.use(({ note }) => note(text)))
      const result = yield* ContractTest.check(Note, {
        params: { text: "hello" },
        clock: "test",
        world: {
          make: Effect.acquireRelease(
            Effect.sync(() => {
              open++
              return new Set<string>()
            }),
            () => Effect.sync(() => open--)
          ),
          look: (notes) => Effect.succeed(notes),
          layer: (notes) =>
            Layer.provide(
              handler,
              Layer.succeed(Desk, {
                note: (text) =>
                  Effect.delay(
                    Effect.sync(() => void notes.add(text)),
                    5
                  )
              })
            )
        }
      })
      assert.isTrue(result.passed, ContractTest.show(result))
      assert.strictEqual(open, 0)
    })
  )

  it.effect("is reported if it is not new for each run", () =>
    Effect.gen(function* () {
      const bank = new Bank()
      const stale = { ...world, make: Effect.succeed(bank) }
      const pay = Tool.make("pay", {
        contract: Contract.irreversible,
        handler: () => Effect.andThen(Effect.sleep(5), bank.pay())
      })
      const result = yield* ContractTest.check(pay, { params: {}, world: stale, clock: "test" })
      const [first] = failed(result)
      assert(first?.status === "failed" && first.name === "fresh")
      assert.match(first.todo, /create everything anew in world.make/)
    })
  )

  it.effect("can choose its own keys", () =>
    Effect.gen(function* () {
      const keys = new Set<string>()
      let made = 0
      const pay = (bank: Bank) =>
        Tool.make("pay", {
          contract: Contract.make({ effect: "additive", repeat: "keyed" }),
          handler: () =>
            Effect.flatMap(Attempt.current, ({ idempotencyKey }) => {
              keys.add(idempotencyKey)
              return bank.pay(idempotencyKey)
            })
        })
      const result = yield* ContractTest.check(pay, {
        params: {},
        clock: "test",
        world: { ...world, look: (bank) => Effect.sync(() => bank.payments.size), key: () => `key ${++made}` }
      })
      assert.isTrue(result.passed, ContractTest.show(result))
      assert.isAbove(keys.size, 5)
      assert.isAtMost(keys.size, made)
    })
  )
})

describe("a contract test that cannot run", () => {
  const refused = (
    options: object,
    tool: any = marked
  ): Effect.Effect<ContractTest.ContractTestError, ContractTest.Result> =>
    Effect.flip((ContractTest.check as any)(tool, { params: {}, world, clock: "test", ...options }))

  it.effect("is refused before anything starts, with all faults at once", () =>
    Effect.gen(function* () {
      const bad = { clock: "quick", within: "soon", settle: Infinity, stops: 0 }
      const { message, reason } = yield* refused(bad, "pay")
      assert.strictEqual(reason._tag, "Refused")
      for (const part of ["/tool", "/clock", "/within", "/settle", "/stops"]) assert.include(message, part)
    })
  )

  it.effect("is refused for invalid parameters, with the same fault as a plan", () =>
    Effect.gen(function* () {
      const tool = Tool.make("t", { parameters: Schema.Struct({ n: Schema.Number }), contract: Contract.readOnly })
      const { message } = yield* refused({ params: { n: "one" } }, tool)
      assert.match(message, /BadParameters/)
    })
  )

  for (const [part, broken] of Object.entries({
    "world.make": { make: Effect.fail("no database") },
    "world.look": { look: () => Effect.fail("no database") },
    "world.layer": { layer: () => Layer.effectDiscard(Effect.fail("no database")) },
    "closing the scope of a world": {
      make: Effect.as(
        Effect.addFinalizer(() => Effect.die("no database")),
        new Bank()
      )
    }
  })) {
    it.effect(`names ${part} if that fails`, () =>
      Effect.gen(function* () {
        const error = yield* refused({ world: { ...world, ...broken } })
        assert.strictEqual(error.reason._tag, "WorldFailed")
        assert.include(error.message, `${part} failed`)
        assert.include(error.message, "no database")
      })
    )
  }

  it.effect("says so if the state of its world cannot be compared", () =>
    Effect.gen(function* () {
      const look = () => Effect.succeed({ size: () => 1 })
      const { message } = yield* refused({ world: { ...world, look } })
      assert.include(message, "plain data")
    })
  )

  it.effect("refuses a look at private fields, which would always seem unchanged", () =>
    Effect.gen(function* () {
      class Store {
        readonly #rows: Array<string> = []
        size = () => this.#rows.length
      }
      const look = () => Effect.succeed([{ store: Object.create(Store.prototype) as Store }])
      const { message } = yield* Effect.flip(ContractTest.check(marked, { params: {}, world: { ...world, look } }))
      assert.include(message, "Store has private fields")
    })
  )

  it.effect("says so if something waits for a time that the test clock does not control", () =>
    Effect.gen(function* () {
      const look = () => Effect.promise(() => new Promise(() => {}))
      const error = yield* refused({ world: { ...world, look } })
      assert.strictEqual(error.reason._tag, "Hung")
      assert.include(error.message, 'needs clock "live"')
    })
  )
})

describe("an error that rules out an effect", () => {
  const closed = liars["claims that an error rules out an effect, but has written"]!

  it.effect("is not tested unless the options say how to cause it, and then does not count as passed", () =>
    Effect.gen(function* () {
      const result = yield* ContractTest.check(closed.tool, { params: {}, world, clock: "test" })
      const check = result.checks.find(({ name }) => name === "failure")!
      assert(check.status === "notTried")
      assert.include(check.why, "failures: { Closed: { params } }")
    })
  )

  it.effect("can be declared as believed, and is not tested then", () =>
    Effect.gen(function* () {
      const options = { params: {}, world, clock: "test", failures: { Closed: "believed" } } as const
      const { checks, passed } = yield* ContractTest.check(closed.tool, options)
      const check = checks.find(({ name }) => name === "failure")!
      assert.isTrue(passed)
      assert(check.status === "notTried")
      assert.strictEqual(check.why, "failures says that all of these errors are believed")
    })
  )

  it.effect("fails the test if the options do not cause it", () =>
    Effect.gen(function* () {
      const result = yield* ContractTest.check(closed.tool, {
        params: {},
        world,
        clock: "test",
        failures: { Closed: {} }
      })
      const [check] = failed(result)
      assert(check?.status === "failed" && check.name === "failure")
      assert.include(check.todo, "correct the params or the world of failures.Closed")
    })
  )
})

describe("the result of a contract test", () => {
  it.effect("shows what was declared, what was seen, and what to do", () =>
    Effect.gen(function* () {
      const liar = liars["claims to be safe under one key, but does not pass the key on"]!
      const shown = ContractTest.show(yield* ContractTest.check(liar.tool, optionsOf(liar)))
      assert.match(shown, /^pay: effect additive, repeat keyed, commit atStart/)
      assert.match(shown, /\n {2}passed {5}success +The tool succeeds/)
      assert.match(
        shown,
        /\n {2}FAILED {5}repeat .*\n +declared: repeat: "keyed"\n +seen: .*\n +to do: declare repeat "never"/
      )
      assert.match(shown, /\n {2}stopped \d+ times \(\d+ after a change\)/)
    })
  )

  it.effect.each([true, false])(
    "fails an undo that refunds twice, with the services of world.layer (remembers: %s)",
    (remembers) =>
      Effect.gen(function* () {
        const Till = Context.Service<{ balance: number; readonly keys: Set<string> }>("Till")
        const Charge = Tool.make("charge", {
          contract: Contract.make({ effect: "additive" }),
          handler: () =>
            Effect.flatMap(Attempt.current, ({ idempotencyKey }) =>
              Till.useSync((till) => {
                till.keys.add(idempotencyKey)
                till.balance -= 30
              })
            ),
          probe: ({ key }) => Till.useSync(({ keys }) => keys.has(key)),
          compensate: ({ key }) =>
            Till.useSync((till) => {
              if (till.keys.has(key)) till.balance += 30
              if (remembers) till.keys.delete(key)
            })
        })
        const { checks } = yield* ContractTest.check(Charge, {
          params: {},
          clock: "test",
          world: {
            make: Effect.sync(() => ({ balance: 100, keys: new Set<string>() })),
            look: ({ balance }) => Effect.succeed(balance),
            layer: (till) => Layer.succeed(Till, till)
          }
        })
        assert.deepStrictEqual(
          checks.flatMap(({ name, status }) => (status === "failed" ? name : [])),
          remembers ? [] : ["undo"]
        )
      })
  )

  it.effect("only notes a second undo that fails and changes nothing", () =>
    Effect.gen(function* () {
      const { checks: _, notes } = yield* ContractTest.check(
        (bank: Bank) =>
          Tool.make("pay", {
            contract: Contract.compensable({
              compensate: ({ key }) =>
                bank.undone.has(key)
                  ? Effect.fail(new Error("undone already"))
                  : Effect.andThen(
                      Effect.sync(() => bank.undone.add(key)),
                      bank.undo({ key })
                    )
            }),
            handler: () => Effect.flatMap(Attempt.current, ({ idempotencyKey }) => bank.pay(idempotencyKey))
          }),
        { params: {}, world, clock: "test" }
      )
      assert.deepStrictEqual(notes, ["if it is undone twice, its undo failed: undone already"])
    })
  )
})

/** A test runner that remembers its registrations. */
const recording = () => {
  const tests: Array<{ readonly name: string; readonly run: () => Promise<string> }> = []
  const runner: ContractTest.Runner = {
    describe: (_, body) => {
      body()
    },
    it: (name, _, test) => {
      const run = async () => {
        let skipped: string | undefined
        try {
          await test({ skip: (why) => void (skipped = why ?? "") })
          return skipped === undefined ? "passed" : `skipped: ${skipped}`
        } catch (error) {
          return `failed: ${(error as Error).message}`
        }
      }
      tests.push({ name, run })
    }
  }
  return { tests, runner }
}

const ReadTool = Tool.make("read", { contract: Contract.readOnly, handler: () => Effect.sleep(5) })

describe("a suite of contract tests", () => {
  it("registers one test for each check that applies to the contract", () => {
    const { runner, tests } = recording()
    ContractTest.suite(ReadTool, { params: {}, world, clock: "test" }, runner)
    assert.deepStrictEqual(
      tests.map(({ name }) => name.split(":")[0]),
      ["success", "fresh", "reads", "interruption", "aftermath", "cleanup"]
    )
  })

  it("fails where a check fails, and skips checks that were not tried or do not apply", async () => {
    const { runner, tests } = recording()
    const liar = liars["claims that an error rules out an effect, but has written"]!
    ContractTest.suite(liar.tool, { ...optionsOf(liar), failures: {} }, runner)
    const outcome = async (name: string) => tests.find((test) => test.name.startsWith(`${name}:`))!.run()
    assert.strictEqual(await outcome("truth"), "passed")
    assert.match(await outcome("failure"), /^skipped: say how to cause these errors/)
    assert.strictEqual(await outcome("undo"), "skipped: the contract says nothing about this")
    const caught = recording()
    ContractTest.suite(liar.tool, optionsOf(liar), caught.runner)
    const message = await caught.tests.find((test) => test.name.startsWith("failure:"))!.run()
    assert.match(message, /^failed: pay: failure: .*\n {2}declared .*\n {2}seen .*\n {2}to do /)
  })

  it("can be registered with Vitest and with Node's own test runner", () => {
    const runners: ReadonlyArray<ContractTest.Runner> = [vitest, nodeTest]
    for (const { describe, it } of runners) assert.isTrue(typeof describe === "function" && typeof it === "function")
  })
})

ContractTest.suite(ReadTool, { params: {}, world, clock: "test" }, vitest)
