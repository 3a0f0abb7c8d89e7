import { assert, describe, it } from "@effect/vitest"
import { Attempt, Commit, Contract, Fanout, Plan, Question, Session, Tool } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { type Bug, shop } from "./shop.ts"

const quiet = { traces: false } as const
const setup = Effect.sync((): Array<string> => [])
const note = (seen: Array<string>, what: string) => Effect.sync(() => void seen.push(what))
const pay = (seen: Array<string>) =>
  Fanout.call(Tool.make("pay", { contract: Contract.irreversible, handler: () => note(seen, "paid") }), {})

describe("the shop", () => {
  it.effect.each(["good", "declined"] as const)("passes every kind of fault with a %s card", (card) =>
    Effect.map(Sweep.everyFault(shop(card), { ...quiet, depth: 2, sample: 10 }), ({ faults, summary }) => {
      for (const words of [
        `${faults} disturbed runs`,
        "crashes",
        "lost answers",
        "late answers",
        "stops",
        "failed undos",
        "lost requests"
      ])
        assert.include(summary, words)
    })
  )

  const reports: Record<Bug, RegExp> = {
    keyNotSent:
      /1 2 1\nfault: crashed after `charge` had acted, before its result was stored.*check: `charge` ran twice with one idempotency key/s,
    randomKey: /2 1 1\n.*check: `reserve` ran twice with one idempotency key/s,
    mailOutsideTool: /1 1 2\n.*a request outside any tool.*check: no tool ran twice/s,
    undoNotIdempotent: /-1 0 0\n.*check: the undo of `reserve` ran twice/s,
    writeDeclaredReadOnly: /1 1 2\n.*check: `mail` ran twice, because its contract says that it only reads/s,
    dateInParameters: /the replay diverged.*`charge`.*inside a step/s
  }
  it.effect.each(Object.keys(reports) as Array<Bug>)("reports %s, and repeats that run alone", (bug) =>
    Effect.gen(function* () {
      const { message, only } = yield* Effect.flip(Sweep.everyFault(shop("good", bug), quiet))
      assert.match(message, reports[bug])
      assert.strictEqual((yield* Effect.flip(Sweep.everyFault(shop("good", bug), { ...quiet, only }))).message, message)
    })
  )
})

describe("faults", () => {
  it.effect("a pass names a tool that fails by itself, because the code after it was not swept", () =>
    Effect.gen(function* () {
      const Price = Tool.make("price", {
        contract: Contract.readOnly,
        handler: () => Effect.die(new TypeError("no fake"))
      })
      const { summary } = yield* Sweep.everyFault(
        {
          setup,
          start: (seen) =>
            Effect.andThen(Effect.result(Fanout.call(Price, {})), (price) =>
              price._tag === "Success" ? pay(seen) : Effect.void
            ),
          invariant: (seen) => seen.length <= 1
        },
        quiet
      )
      assert.match(summary, /`price` failed without any fault: .*no fake/)
    })
  )

  it.effect("a dead process runs no finalizer, and none of its fibers continues", () =>
    Sweep.everyFault(
      {
        setup,
        start: (seen) => {
          const name = `process ${seen.push("start")}`
          const slow = Effect.ensuring(Effect.delay(note(seen, name), 50), note(seen, name))
          const calls = [slow, Effect.sleep(10)].map((effect) => Plan.effect(effect, Contract.readOnly))
          return Effect.ensuring(Fanout.run(Plan.all(calls)), note(seen, name))
        },
        invariant: (seen) => assert.deepStrictEqual(seen, ["start", "start", "process 2", "process 2", "process 2"])
      },
      { ...quiet, only: ["crash after log write #2"] }
    )
  )

  it.effect("the invariant reads the loose ends that stay open", () =>
    Effect.gen(function* () {
      const open = new Map<string, string>()
      yield* Sweep.everyFault({
        setup,
        start: pay,
        invariant: (_, __, { faults, looseEnds }) =>
          void open.set(faults.join(), looseEnds.map(({ kind, tool }) => `${kind} ${tool}`).join())
      })
      assert.deepStrictEqual(
        ["", "lost answer of pay #1", "late answer of pay #1"].map((fault) => open.get(fault)),
        ["", "doubt pay", ""]
      )
    })
  )

  it.effect("probes fail at a gate and in the inbox, which asks again with the services of the layer", () =>
    Effect.gen(function* () {
      const Bank = Context.Service<Array<string>>("Bank")
      const Pay = Tool.make("pay", {
        contract: Contract.make({ effect: "additive", commit: "marked" }),
        handler: () => Commit.run((key) => Bank.use((bank) => note(bank, key))),
        probe: ({ key }) => Bank.useSync((bank) => bank.includes(key))
      })
      const subject = {
        setup,
        start: (bank: Array<string>) => ({
          program: Fanout.call(Pay, {}),
          tools: [Pay],
          layer: Layer.succeed(Bank, bank)
        }),
        invariant: (bank: Array<string>, _: unknown, { looseEnds }: Sweep.Aftermath) =>
          bank.length <= 1 && looseEnds.length === 0
      }
      const first = ["lost answer of pay #1", "failure of probe of pay #1"]
      assert.deepInclude((yield* Sweep.everyFault(subject, quiet)).tried, first)
      yield* Sweep.everyFault(subject, { ...quiet, only: [...first, "failure of probe of pay #2"] })
    })
  )

  it.effect("depth 2 finds what takes two faults, and its seed decides the sample", () =>
    Effect.gen(function* () {
      const start = (seen: Array<string>) =>
        Fanout.run(
          Plan.effect(
            Effect.flatMap(Attempt.current, ({ call }) => note(seen, call)),
            Contract.readOnly
          )
        )
      const subject = { setup, start, invariant: (seen: Array<string>) => seen.length < 3 }
      yield* Sweep.everyFault(subject, quiet)
      assert.lengthOf((yield* Effect.flip(Sweep.everyFault(subject, { ...quiet, depth: 2 }))).only, 2)
      const sample = (seed: number) =>
        Sweep.everyFault({ ...subject, invariant: () => true }, { depth: 2, sample: 3, seed })
      assert.deepStrictEqual(yield* sample(1), yield* sample(1))
      assert.notDeepEqual(yield* sample(1), yield* sample(2))
    })
  )

  it.effect("a request does nothing outside a sweep", () =>
    Effect.map(
      Sweep.request(Effect.succeed(7), () => "lost"),
      (value) => assert.strictEqual(value, 7)
    )
  )
})

describe("a sweep fails by itself", () => {
  const ask = Fanout.run(Plan.effect(Question.ask({ prompt: "Which room?", schema: Schema.Finite }), Contract.readOnly))
  const Draw = Tool.make("draw", {
    parameters: Schema.Struct({ n: Schema.Finite }),
    contract: Contract.readOnly,
    handler: () => Effect.void
  })
  type Subject = Sweep.FaultSubject<Array<string>, unknown, unknown>
  const cases: ReadonlyArray<readonly [string, Partial<Subject>, RegExp, object?]> = [
    ["without a call", { start: () => Session.step("think", Effect.void, { success: Schema.Void }) }, /^NoCall/],
    [
      "if a restart hangs",
      { start: (seen) => Effect.andThen(pay(seen), seen.length > 0 ? Effect.never : Effect.void) },
      /^Hung.*fault: crashed/s
    ],
    ["if a replay is stuck", { start: (seen) => (seen.length > 0 ? Effect.never : pay(seen)) }, /^Diverged/],
    [
      "if parameters are random",
      { start: () => Effect.suspend(() => Fanout.call(Draw, { n: Math.random() })) },
      /^Diverged/
    ],
    [
      "if the program dies",
      { start: (seen) => Effect.andThen(pay(seen), Effect.die("typo")) },
      /^BadTest the program died: typo/
    ],
    ["if the setup fails", { setup: Effect.fail("no world") }, /^BadTest the setup failed: no world/],
    ["if nobody answers", { start: () => ask }, /^BadTest .*Which room.*pass answer/],
    ["if no answer fits", { start: () => ask, answer: () => "red" }, /fit its schema/],
    ["if an invariant rejects", { invariant: () => Promise.reject(new Error("late")) }, /^InvariantFailed.*late/],
    ["if start returns nothing", { start: (() => {}) as never }, /start must return/],
    [
      "if its runs share state",
      { setup: Effect.succeed([]), start: (seen) => (seen.length > 0 ? Effect.void : pay(seen)) },
      /^NotReached two undisturbed/
    ],
    ["at an unknown fault", {}, /^NotReached/, { only: ["crash before log write #99"] }],
    ["at wrong options", {}, /no field dept;.*depth must be 1 or 2, got 3/s, { dept: 2, depth: 3 }]
  ]
  for (const [name, change, expected, options] of cases)
    it.effect(name, () =>
      Effect.gen(function* () {
        const subject: Subject = { setup, start: pay, invariant: () => true, ...change }
        const { message, reason } = yield* Effect.flip(
          Sweep.everyFault(subject, { ...quiet, patience: 20, ...options })
        )
        assert.match(`${reason._tag} ${message}`, expected)
      })
    )
})
