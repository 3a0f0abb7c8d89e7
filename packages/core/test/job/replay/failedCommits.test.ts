/**
 * A handler that runs again sees its commits fail as they did before, so it takes the same path.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Plan, Question, Tool } from "@toolscope/core"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"
import { afterEveryCrash, play } from "../everyCrash.ts"
import { finish } from "../replays.ts"

const marked = { effect: "additive", commit: "marked" } as const
const ask = Question.ask({ prompt: "Ship it?", schema: Schema.String })

class Declined extends Data.TaggedError("Declined")<{ readonly code: string; readonly more?: unknown }> {}
const declined = new Declined({ code: "expired" })

describe("after a suspension, a handler pays once and ships once", () => {
  type Commits = (name: string, options?: Commit.Options<string>) => Effect.Effect<string, Declined>
  const handlers: Record<string, readonly [(commit: Commits) => Effect.Effect<unknown, unknown>, Array<string>]> = {
    "if it retried a commit": [(commit) => Effect.retry(commit("card"), { times: 1 }), ["card"]],
    "if it fell back to another commit": [
      (commit) => Effect.catchTag(commit("card"), "Declined", () => commit("bank")),
      ["bank"]
    ],
    "if a probe confirmed the failed commit": [
      (commit) => Effect.catch(commit("card", { probe: () => Effect.succeed(true) }), () => commit("note")),
      ["note"]
    ],
    "if the failure interrupted a parallel commit": [
      (commit) => Effect.ignore(Effect.all([commit("card"), commit("gift")], { concurrency: 2 })),
      ["gift"]
    ]
  }
  for (const [name, [pay, expected]] of Object.entries(handlers))
    for (const more of [{ failure: "nothing" }, { repeat: "keyed" }, {}] as const)
      it.effect(`${name}, with ${JSON.stringify(more)}`, () =>
        Effect.gen(function* () {
          const done: Array<string> = []
          let requests = 0
          const commit: Commits = (what, options) => {
            const request = Effect.suspend(() => (requests++ === 0 ? declined : Effect.succeed(done.push(what))))
            return Commit.run(Effect.delay(Effect.as(request, what), 1), options)
          }
          const handler = pay(commit).pipe(Effect.andThen(ask), Effect.andThen(commit("ship")))
          const end = yield* finish(Fanout.run(Plan.effect(handler, Contract.make({ ...marked, ...more }))))
          assert.deepStrictEqual([end, done], ["ship", [...expected, "ship"]])
        })
      )
})

describe("a commit fails again", () => {
  /** Returns the exit of the commit in the run after a suspension. */
  const replayed = Effect.fn(function* (commit: Effect.Effect<unknown, any>, failure?: Schema.Codec<any, any>) {
    const exits: Array<Exit.Exit<unknown, unknown>> = []
    const handler = () =>
      Effect.andThen(
        Effect.map(Effect.exit(commit), (exit) => exits.push(exit)),
        ask
      )
    const tool = Tool.make("pay", { contract: Contract.make(marked), handler, ...(failure && { failure }) })
    yield* finish(Fanout.run(Plan.call(tool)))
    assert.lengthOf(exits, 2)
    return exits[1]!
  })

  it.effect("with the plain fields of its error, and none that may contain credentials", () =>
    Effect.gen(function* () {
      const more = new Declined({ code: "inner", more: new Headers({ authorization: "secret" }) })
      const error: any = yield* Effect.flip(yield* replayed(Commit.run(new Declined({ code: "expired", more }))))
      assert.include(error, { _tag: "Declined", name: "Declined", code: "expired" })
      assert.include(error.more, { _tag: "Declined", code: "inner" })
      assert.notProperty(error.more, "more")
      assert.instanceOf(error, Error)
    })
  )

  it.effect("with an instance of the error's class, if the tool declares it", () =>
    Effect.gen(function* () {
      class Busy extends Schema.TaggedError<Busy>()("Busy", { until: Schema.Date }) {}
      const busy = new Busy({ until: new Date(0) })
      assert.deepStrictEqual(yield* Effect.flip(yield* replayed(Commit.run(busy), Busy)), busy)
    })
  )

  it.effect("with its cause, and with all its fields although the tool's schema happens to match it", () =>
    Effect.gen(function* () {
      const failed = Object.assign(new TypeError("fetch failed", { cause: declined }), { code: "E" })
      for (const failure of [Schema.Struct({ message: Schema.String }), Schema.Defect()]) {
        const error: any = yield* Effect.flip(yield* replayed(Commit.run(Effect.fail(failed)), failure))
        assert.deepStrictEqual([error.name, error.code, error.cause.code], ["TypeError", "E", "expired"])
      }
    })
  )

  it.effect("with a defect, if it timed out", () =>
    Effect.gen(function* () {
      const exit = yield* replayed(Commit.run(Effect.never, { timeout: 10 }))
      assert.isTrue(Exit.hasDies(exit))
      assert.include(String(exit), "no answer within 10 ms")
    })
  )
})

it("a retry of the call repeats a failed commit, wherever the process dies", () =>
  afterEveryCrash(
    ({ act }) => {
      let requests = 0
      const pay = Commit.run(Effect.suspend(() => (requests++ === 0 ? declined : act("pay"))))
      const contract = Contract.make({ ...marked, failure: "nothing", repeat: "keyed" })
      return Fanout.run(Plan.effect(Effect.as(Effect.delay(pay, 1), "paid"), contract, { retry: 2 }))
    },
    ({ end }) => end,
    "paid"
  ))

it("a promise tool that died inside the gate is Unknown, as an Effect is", async () => {
  const seen = new Set<string>()
  for (let ticks = 0; ticks < 6; ticks++) {
    const pay = Tool.fromPromise("pay", {
      contract: Contract.make(marked),
      execute: (_, { commit }) => commit(() => 1)
    })
    const { runs } = await play(() => Fanout.run(Plan.call(pay)), [ticks])
    for (const { effects, outcome } of runs[0]!.report.calls) seen.add(`${outcome} ${effects[0]?.state}`)
  }
  assert.sameMembers([...seen], ["Succeeded committed", "Unknown unknown"])
})
