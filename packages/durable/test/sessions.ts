/**
 * What every log in SQL promises beside the contract of all logs.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, type Log, Plan, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import type * as Scope from "effect/Scope"
import * as TestClock from "effect/testing/TestClock"
import { hostname } from "node:os"
import type { SqlLog } from "../src/index.ts"

const store = (log: Log.Log, session: string, tick: string) =>
  Effect.gen(function* () {
    const opened = yield* log.open(session)
    opened.append(tick)
    yield* opened.flush
    return opened
  })

/** `make` opens a log without sessions. */
export const listsAndDeletes = (name: string, make: Effect.Effect<SqlLog.SqlLog, Log.LogError, Scope.Scope>): void => {
  describe(name, () => {
    it.effect(
      "lists the sessions in which something has happened, the last one first, with the process that owns them",
      () =>
        Effect.gen(function* () {
          const start = 1_765_000_000_000
          yield* TestClock.setTime(start)
          const log = yield* make
          yield* log.open("empty")
          for (const session of ["old", "new", "old"]) {
            yield* store(log, session, "a tick")
            yield* TestClock.adjust(1)
          }
          const owner = { host: hostname(), pid: process.pid }
          assert.deepStrictEqual(yield* log.sessions, [
            { id: "old", ...owner, startedAt: start, updatedAt: start + 2 },
            { id: "new", ...owner, startedAt: start + 1, updatedAt: start + 1 }
          ])
        })
    )

    it.effect("grants a claim only if the session is new, or its process is the expected one", () =>
      Effect.gen(function* () {
        const log = yield* make
        const [own, nobody] = [process.pid, 0].map((pid) => ({ host: hostname(), pid }))
        assert.deepStrictEqual({ ...(yield* log.claim("trip")) }, own)
        yield* log.release("trip")
        assert.deepStrictEqual({ ...(yield* log.claim("trip", own)) }, nobody)
        assert.deepStrictEqual({ ...(yield* log.claim("trip", nobody)) }, own)
      })
    )

    it.effect("deletes a session with its answers, and accepts nothing more from its owner", () =>
      Effect.gen(function* () {
        const log = yield* make
        const old = yield* store(log, "trip", "secret")
        yield* store(log, "other", "kept")
        yield* log.post("trip", { question: "room", askedAt: 1, reply: { answer: 204 } })
        yield* log.remove("trip")
        yield* log.compact
        const next = yield* log.open("trip")
        old.append("late")
        assert.strictEqual((yield* Effect.flip(old.flush)).reason._tag, "Replaced")
        assert.deepStrictEqual([next.ticks, yield* next.mail], [[], []])
        assert.deepStrictEqual([yield* log.read("trip"), yield* log.read("other")], [[], ["kept"]])
      })
    )

    for (const moment of ["never", "before the check", "before the session opens", "after it has opened"] as const)
      it.effect(`runs a request only in the incarnation that it was made for (deletion: ${moment})`, () =>
        Effect.gen(function* () {
          const log = yield* make
          const incarnation = yield* log.incarnation("trip")
          assert.deepStrictEqual([yield* log.incarnation("trip"), yield* log.mail("trip")], [incarnation, []])
          const deleteIf = (now: typeof moment) =>
            now === moment ? Effect.andThen(log.remove("trip"), log.incarnation("trip")) : Effect.void
          const request = Effect.gen(function* () {
            yield* deleteIf("before the session opens")
            const opened = yield* log.open("trip")
            yield* deleteIf("after it has opened")
            yield* store(log, "other", "a tick")
            opened.append("paid")
            yield* opened.flush
          })
          yield* deleteIf("before the check")
          const { _tag } = yield* log.unlessDeleted("trip", incarnation, request)
          assert.deepStrictEqual(
            [_tag, yield* log.read("trip")],
            moment === "never" ? ["Some", ["paid"]] : ["None", []]
          )
        })
      )

    it.live("lets no effect of a replaced process pass the gate", () =>
      Effect.gen(function* () {
        const log = yield* make
        const [areWaiting, mayAct] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
        const ledger: Array<string> = []
        let waiting = 0
        const contract = Contract.make({ effect: "additive", commit: "marked" })
        /** Waits before its gate until both processes are there. */
        const run = (process: string) => {
          const arrive = Effect.suspend(() => (++waiting === 2 ? areWaiting.open : Effect.void))
          const book = Commit.run(Effect.sync(() => ledger.push(process)))
          const handler = Effect.andThen(Effect.andThen(arrive, mayAct.await), book)
          return Session.run(Fanout.run(Plan.effect(handler, contract)), { id: "trip", log, ifRunning: "takeOver" })
        }
        const old = yield* Effect.forkChild(Effect.flip(run("old")), { startImmediately: true })
        yield* Effect.repeat(Effect.sleep(5), { until: () => waiting === 1 })
        const next = yield* Effect.forkChild(run("new"), { startImmediately: true })
        yield* areWaiting.await
        yield* mayAct.open
        yield* Fiber.join(next)
        const error = yield* Fiber.join(old)
        assert.strictEqual(error._tag === "LogError" && error.reason._tag, "Replaced")
        assert.deepStrictEqual(ledger, ["new"])
      })
    )

    it.live("has everything when a session is handed over, so that the next owner can continue at once", () =>
      Effect.gen(function* () {
        const log = yield* make
        const begun = Latch.makeUnsafe()
        const ledger: Array<string> = []
        const act = (name: string) =>
          Plan.effect(
            Effect.andThen(
              Effect.andThen(begun.open, Effect.sleep(20)),
              Effect.sync(() => ledger.push(name))
            ),
            Contract.irreversible
          )
        const program = Fanout.run(Plan.all({ a: act("a"), b: act("b") }), { concurrency: 1 })
        const run = Session.run(program, { id: "trip", log, ifRunning: "takeOver", onInterrupt: "handOver" })
        const old = yield* Effect.forkChild(run, { startImmediately: true })
        yield* begun.await
        yield* Fiber.interrupt(old)
        assert.deepStrictEqual(ledger, ["a"])
        assert.deepStrictEqual(yield* run, { a: 1, b: 2 })
      })
    )
  })
}
