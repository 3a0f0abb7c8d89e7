import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Questions, Session, Tool } from "@toolscope/core"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { hangs, no, ok, outcomes } from "../support.ts"

class NotFound extends Schema.TaggedError<NotFound>()("NotFound", { id: Schema.String }) {}

const Find = Tool.make("find", {
  parameters: Schema.Struct({ id: Schema.String }),
  failure: NotFound,
  contract: Contract.readOnly,
  handler: ({ id }) => (id === "a" ? Effect.succeed("found") : Effect.fail(new NotFound({ id })))
})

const failureOf = <A, E>(plan: Plan.Plan<A, E>) => Effect.flip(Fanout.unwrap(Fanout.run(plan)))
const tagOf = (error: unknown) => (error as { readonly _tag: string })._tag

describe("a typed error comes out", () => {
  it.live("to catchTag, with the report of its fan-out", () =>
    Effect.gen(function* () {
      const caught = yield* Fanout.run(Plan.all({ order: Plan.call(Find, { id: "b" }), slow: hangs() })).pipe(
        Fanout.unwrap,
        Effect.catchTag("NotFound", (error) => Effect.succeed([error.id, outcomes(Fanout.reportOf(error)!)]))
      )
      assert.deepStrictEqual(caught, ["b", { "/order": "Failed", "/slow": "Cancelled" }])
    })
  )

  it.live("of the last alternative to fail, and of the first essential call", () =>
    Effect.gen(function* () {
      assert.strictEqual(yield* failureOf(Plan.firstSuccess([no("slow", 20), no("fast", 10)])), "slow")
      assert.strictEqual(yield* failureOf(Plan.firstSuccess([no("a"), no("b")], { stagger: "infinity" })), "b")
      assert.strictEqual(yield* failureOf(Plan.quorum(2, [no("b", 20), no("a", 10), ok(1, 30)])), "b")
      assert.strictEqual(yield* failureOf(Plan.all([Plan.advisory(no("x")), no("a", 10), no("b", 10)])), "a")
    })
  )

  it.live("with its report in the cause, even if it is text", () =>
    Effect.gen(function* () {
      const cause = yield* Effect.flip(Effect.sandbox(Fanout.unwrap(Fanout.run(no("sold out"), { runId: "r" }))))
      assert.strictEqual(Fanout.reportOf(cause)?.runId, "r")
      assert.isUndefined(Fanout.reportOf("sold out"))
    })
  )

  it.live("with its class when a stored program replays", () =>
    Effect.gen(function* () {
      const program = Session.run(Fanout.call(Find, { id: "b" }), { id: "s", log: Log.memory() })
      for (const error of [yield* Effect.flip(program), yield* Effect.flip(program)]) assert.instanceOf(error, NotFound)
    })
  )

  it.live("but not for a timeout, a defect, a denial or a deadline", () =>
    Effect.gen(function* () {
      const denying = Questions.answering(({ id }, { deny }) => deny(id))
      const errors = [
        yield* failureOf(Plan.effect(Effect.never, Contract.readOnly, { timeout: 10 })),
        yield* failureOf(Plan.effect(Effect.die("bug"), Contract.readOnly)),
        yield* Effect.flip(Effect.provide(Fanout.call(Find, { id: "a" }, { approval: "always" }), denying)),
        yield* failureOf(Plan.deadline(Plan.firstSuccess([no("a"), hangs()]), 10))
      ]
      assert.deepStrictEqual(errors.map(tagOf), Array(4).fill("FanoutError"))
      for (const error of errors) assert.strictEqual(Fanout.reportOf(error)?.status, "failed")
    })
  )
})

it.live("a single call takes the options of a call and of a fan-out", () =>
  Effect.gen(function* () {
    assert.strictEqual(yield* Fanout.call(Find, { id: "a" }), "found")
    const report = Fanout.reportOf(yield* Effect.flip(Fanout.call(Find, { id: "b" }, { retry: 2, runId: "r" })))
    assert.deepStrictEqual([report?.runId, report?.calls[0]?.attempts], ["r", 3])
  })
)

describe("an undo beside the handler", () => {
  class Rooms extends Context.Service<Rooms, Set<number>>()("Rooms") {}

  it.live("gets the parameters and the services of the fan-out, as does a probe", () =>
    Effect.gen(function* () {
      const seen: Array<string> = []
      const Hold = Tool.make("hold", {
        parameters: Schema.Struct({ room: Schema.FiniteFromString }),
        contract: Contract.make({ effect: "additive" }),
        handler: ({ room }) =>
          Effect.andThen(
            Rooms.useSync((rooms) => rooms.add(room)),
            Effect.die("no answer")
          ),
        probe: ({ params }) =>
          Effect.andThen(
            Effect.addFinalizer(() => Effect.sync(() => seen.push("probed"))),
            Rooms.useSync((rooms) => rooms.has(params.room))
          ),
        compensate: ({ params }) => Rooms.useSync((rooms) => seen.push(`released ${rooms.delete(params.room)}`))
      })
      const trip = Fanout.run(Plan.atomic(Plan.call(Hold, { room: 7 })))
      yield* Effect.flip(Effect.provideService(trip, Rooms, new Set()))
      assert.deepStrictEqual(seen, ["probed", "released true"])
    })
  )

  it("is refused for a tool that only reads", () => {
    assert.throws(
      () => Tool.make("look", { contract: Contract.readOnly, compensate: () => Effect.void }),
      /tool "look": compensate needs a contract with side effects/
    )
  })
})
