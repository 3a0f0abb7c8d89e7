/**
 * Contract tests of tools whose handlers run a fan-out of their own.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Plan, Tool } from "@toolscope/core"
import { ContractTest } from "@toolscope/testing"
import * as Effect from "effect/Effect"

type Seats = Set<string>

const atCommit = Contract.compensable({ compensate: "atCommit" })
const take = (seats: Seats, seat: string) => Effect.sync(() => void seats.add(seat))
const release = (seats: Seats, seat: string) => Effect.sync(() => void seats.delete(seat))
const commit = (seats: Seats, seat: string) => Commit.run(take(seats, seat), { compensate: () => release(seats, seat) })

const gated = (seats: Seats, seat: string, millis: number) =>
  Plan.effect(Effect.andThen(commit(seats, seat), Effect.sleep(millis)), atCommit)
const ungated = (seats: Seats, seat: string, millis: number) =>
  Plan.effect(
    Effect.andThen(take(seats, seat), Effect.sleep(millis)),
    Contract.compensable({ compensate: () => release(seats, seat) })
  )
const race = (seats: Seats, hold: typeof gated) =>
  Effect.orDie(Fanout.run(Plan.firstSuccess({ a: hold(seats, "a", 5), b: hold(seats, "b", 20) })))

/** The names of the checks that fail. */
const failures = (handler: (seats: Seats) => Effect.Effect<unknown>) =>
  ContractTest.check((seats: Seats) => Tool.make("clerk", { contract: atCommit, handler: () => handler(seats) }), {
    params: {},
    world: { make: Effect.sync((): Seats => new Set()), look: (seats) => Effect.succeed([...seats]) },
    clock: "test"
  }).pipe(Effect.map(({ checks }) => checks.filter(({ status }) => status === "failed").map(({ name }) => name)))

describe("a tool with a child run", () => {
  it.effect("passes if its child run undoes a change, or calls a tool without a gate", () =>
    Effect.gen(function* () {
      for (const hold of [gated, ungated]) {
        assert.deepStrictEqual(yield* failures((seats) => race(seats, hold)), [])
        assert.deepStrictEqual(yield* failures((seats) => Effect.andThen(race(seats, hold), commit(seats, "c"))), [])
      }
    })
  )

  it.effect("fails if it changes something outside the gate before its child run, or after a later commit", () =>
    Effect.gen(function* () {
      const before = (seats: Seats) => Effect.andThen(take(seats, "x"), race(seats, gated))
      assert.include(yield* failures(before), "gate")
      for (const hold of [gated, ungated]) {
        const after = (seats: Seats) => Effect.all([race(seats, hold), commit(seats, "c"), take(seats, "x")])
        assert.include(yield* failures(after), "gate")
      }
    })
  )

  it.effect("fails if it ignores a stop that comes after its child run has ended", () =>
    Effect.gen(function* () {
      const lookUp = Effect.orDie(Fanout.run(Plan.effect(Effect.sleep(5), Contract.readOnly)))
      const deaf = Effect.uninterruptible(Effect.sleep("20 seconds"))
      assert.deepStrictEqual(yield* failures((seats) => Effect.all([lookUp, deaf, commit(seats, "c")])), [
        "interruption"
      ])
    })
  )
})
