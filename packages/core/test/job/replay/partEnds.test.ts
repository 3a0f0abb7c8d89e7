/**
 * A replay skips a finished part. So nothing that the part began may outlive it, and nothing else may be skipped with it.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Session } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { Scope } from "effect/Scope"
import { afterEveryCrash, type Played } from "../everyCrash.ts"
import { act, ask, finish, inSession, read, step } from "../replays.ts"

const success = Schema.Void

describe("a part stops and undoes", () => {
  const starts: Record<
    string,
    (session: Session.Session, plan: Plan.Plan<unknown>) => Effect.Effect<unknown, unknown, Scope>
  > = {
    "its handles": (_, plan) => Fanout.start(plan),
    "the fibers in its scope": (session, plan) => Effect.forkScoped(session.fanout(plan)),
    "its child fibers": (session, plan) => Effect.forkChild(session.fanout(plan))
  }
  const stateOf = ({ done, runs }: Played) => ({ isBooked: done.at(-1) === "room", state: runs[0]?.state })
  for (const [name, start] of Object.entries(starts))
    it(name, () =>
      afterEveryCrash(
        ({ book }) =>
          inSession((session) => {
            const part = Effect.andThen(
              start(session, Plan.atomic(Plan.all([book("room"), read(Effect.never)]))),
              step(10)
            )
            return Effect.andThen(session.once(part, { success }), step(500))
          }),
        stateOf,
        { isBooked: false, state: "ended" }
      )
    )
})

it.effect("a fiber that is detached from a part takes no places after the part", () =>
  Effect.gen(function* () {
    const done: Array<string> = []
    const reminder = Effect.andThen(Effect.sleep(1_000), Fanout.run(act(done, "remind")))
    const program = inSession((session) =>
      Effect.all([
        session.once(Effect.asVoid(Effect.forkDetach(reminder)), { success }),
        step(3_000),
        Fanout.run(ask("go"))
      ])
    )
    assert.deepStrictEqual([yield* finish(program), done], [[undefined, undefined, "go"], ["remind"]])
  })
)

it.effect("a part that awaits an earlier handle keeps the order of results, whether it reruns or is skipped", () =>
  Effect.gen(function* () {
    const done: Array<string> = []
    const program = inSession((session) =>
      Effect.gen(function* () {
        const handle = yield* Fanout.start(read(Effect.sleep(2_000)))
        const a = Effect.andThen(handle.value, Fanout.run(act(done, "a")))
        const b = Effect.andThen(step(600), Fanout.run(act(done, "b")))
        const part = Effect.tap(Effect.all([a, b], { concurrency: 2 }), Fanout.run(ask("inside")))
        const both = yield* session.once(Effect.map(part, String), { success: Schema.String })
        yield* Fanout.run(ask("after"))
        return both
      })
    )
    assert.deepStrictEqual([yield* finish(program), done], ["a,b", ["b", "a"]])
  })
)

describe("effects remain once their value was received by", () => {
  const readers: Record<string, (session: Session.Session, value: Effect.Effect<void>) => Effect.Effect<void>> = {
    "the program": (_, value) => value,
    "a part": (session, value) => session.once(value, { success }),
    "a step": (_, value) => Session.step("value", value, { success })
  }
  // the undo of the loser keeps the run open
  const loser = Plan.effect(Effect.never, Contract.compensable({ compensate: () => Effect.sleep(1_000) }))
  for (const [name, reader] of Object.entries(readers))
    it(name, () =>
      afterEveryCrash(
        ({ book }) =>
          inSession((session) =>
            Effect.gen(function* () {
              const { value } = yield* Fanout.start(Plan.firstSuccess([Plan.atomic(book("room", 5)), loser]))
              yield* reader(session, Effect.asVoid(Effect.orDie(value)))
              return yield* Effect.as(step(10), "returned")
            })
          ),
        ({ done, end }) => end === "returned" && done.includes("undo room"),
        false
      )
    )
})

it.effect("a replan that still waits when a part begins is refused, on replay too", () =>
  Effect.gen(function* () {
    const done: Array<string> = []
    const program = inSession((session) =>
      Effect.gen(function* () {
        yield* Effect.forkScoped(Effect.exit(session.fanout(read(Effect.uninterruptible(Effect.sleep(1_000))))))
        yield* step(10)
        const replan = Effect.catchCause(session.replan(act(done, "new")), (cause) =>
          Effect.succeed(Cause.pretty(cause))
        )
        const [said] = yield* Effect.all([replan, session.once(step(5_000), { success })], { concurrency: 2 })
        yield* session.fanout(ask("go"))
        return said
      })
    )
    assert.include(yield* finish(program), "cannot be used here")
    assert.isEmpty(done)
  })
)

it.effect("a replay skips a finished nested part, but not a parallel branch of its parent", () =>
  Effect.gen(function* () {
    const program = inSession((session) => {
      const both = Effect.all([session.once(step(2_000), { success }), step(600)], { concurrency: 2 })
      return session.once(Effect.andThen(both, Fanout.run(ask("go"))), { success: Schema.String })
    })
    assert.strictEqual(yield* finish(program), "go")
  })
)
