/**
 * What every log promises, whatever stores it.
 */
import { assert, describe, it } from "@effect/vitest"
import type { Log } from "@toolscope/core"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"

const replaced = (error: Log.LogError) => error.reason._tag === "Replaced"
const mail = (question: string, answer: number): Log.Mail => ({ question, askedAt: 1, reply: { answer } })

/** `make` opens a log without sessions. */
export const keepsItsPromises = (name: string, make: Effect.Effect<Log.Log, Log.LogError, Scope.Scope>): void => {
  describe(name, () => {
    it.live("gives back the ticks of a session, in order, to whoever opens it next", () =>
      Effect.gen(function* () {
        const log = yield* make
        const first = yield* log.open("trip")
        assert.deepStrictEqual(first.ticks, [])
        first.append({ n: 1, text: "ünï – 'quoted'" })
        first.append({ n: 2 })
        yield* first.flush
        const other = yield* log.open("other")
        other.append({ n: 3 })
        yield* other.flush
        assert.deepStrictEqual((yield* log.open("trip")).ticks, [{ n: 1, text: "ünï – 'quoted'" }, { n: 2 }])
        assert.deepStrictEqual(yield* log.read("other"), [{ n: 3 }])
        assert.deepStrictEqual(yield* log.read("nobody"), [])
      })
    )

    it.live("leaves out a gap on request, and still appends at the end", () =>
      Effect.gen(function* () {
        const log = yield* make
        const gap = { from: 2, to: 5 }
        const all: Array<number> = []
        // the log ends before, in and behind the gap
        for (let n = 0; n < 8; n++) {
          const expected = all.filter((n) => n < 2 || n >= 5)
          assert.deepStrictEqual(yield* log.read.without!("trip", gap), expected)
          const opened = yield* log.open.without!("trip", gap)
          assert.deepStrictEqual(opened.ticks, expected)
          opened.append(n)
          all.push(n)
          yield* opened.flush
        }
        assert.deepStrictEqual(yield* log.read("trip"), all)
      })
    )

    it.live("stores ticks soon, even if nobody waits for that", () =>
      Effect.gen(function* () {
        const log = yield* make
        const opened = yield* log.open("trip")
        opened.append("a tick")
        const stored = yield* Effect.repeat(Effect.delay(log.read("trip"), 10), {
          until: (ticks) => ticks.length > 0,
          times: 300
        })
        assert.deepStrictEqual(stored, ["a tick"])
      })
    )

    it.live("continues the order of the ticks after it was opened again", () =>
      Effect.gen(function* () {
        const log = yield* make
        for (let n = 0; n < 12; n++) {
          const opened = yield* log.open("trip")
          opened.append(n)
          yield* opened.flush
        }
        assert.deepStrictEqual(
          yield* log.read("trip"),
          Array.from({ length: 12 }, (_, n) => n)
        )
      })
    )

    it.live("stores nothing of an owner that was replaced, and tells it so", () =>
      Effect.gen(function* () {
        const log = yield* make
        const old = yield* log.open("trip")
        old.append("before")
        yield* old.flush
        const current = yield* log.open("trip")
        old.append("after")
        assert.isTrue(replaced(yield* Effect.flip(old.flush)))
        assert.isTrue(replaced(yield* Effect.flip(old.flush)))
        current.append("new")
        yield* current.flush
        assert.deepStrictEqual(yield* log.read("trip"), ["before", "new"])
      })
    )

    it.live("does not hold up other sessions because one was replaced", () =>
      Effect.gen(function* () {
        const log = yield* make
        const [old, other] = [yield* log.open("trip"), yield* log.open("other")]
        yield* log.open("trip")
        old.append("after")
        other.append("kept")
        const [first, second] = yield* Effect.all([Effect.exit(old.flush), Effect.exit(other.flush)], {
          concurrency: 2
        })
        assert.deepStrictEqual([first._tag, second._tag], ["Failure", "Success"])
        assert.deepStrictEqual(yield* log.read("other"), ["kept"])
      })
    )

    it.live("accepts one reply to a question, also after the owner has used it", () =>
      Effect.gen(function* () {
        const log = yield* make
        const opened = yield* log.open("trip")
        assert.isTrue(yield* log.post("trip", mail("room", 204)))
        assert.isFalse(yield* log.post("trip", mail("room", 101)))
        assert.isTrue(yield* log.post("other", mail("room", 7)))
        assert.deepStrictEqual(yield* opened.mail, [mail("room", 204)])
        yield* opened.drop(mail("room", 204), true)
        assert.deepStrictEqual(yield* opened.mail, [])
        // whoever has not heard of the first reply yet is refused
        assert.isFalse(yield* log.post("trip", mail("room", 101)))
        // its handler has asked again
        const second = { ...mail("room", 102), askedAt: 2 }
        assert.isTrue(yield* log.post("trip", second))
        // its handler cannot use this reply
        yield* opened.drop(second, false)
        assert.isTrue(yield* log.post("trip", second))
        assert.deepStrictEqual(yield* opened.mail, [second])
        assert.deepStrictEqual(yield* (yield* log.open("other")).mail, [mail("room", 7)])
      })
    )

    it.live("accepts one of several replies that come at the same moment", () =>
      Effect.gen(function* () {
        const log = yield* make
        const replies = Array.from({ length: 8 }, (_, i) => mail("room", i))
        const accepted = yield* Effect.forEach(replies, (reply) => log.post("trip", reply), { concurrency: 8 })
        const { mail: waiting } = yield* log.open("trip")
        assert.deepStrictEqual(
          replies.filter((_, i) => accepted[i]),
          yield* waiting
        )
        assert.strictEqual((yield* waiting).length, 1)
      })
    )

    it.live("stores thousands of ticks that were appended at once", () =>
      Effect.gen(function* () {
        const log = yield* make
        const opened = yield* log.open("trip")
        const all = Array.from({ length: 12_000 }, (_, n) => n)
        for (const n of all) opened.append(n)
        yield* Effect.all([opened.flush, opened.flush], { concurrency: 2 })
        assert.deepStrictEqual(yield* log.read("trip"), all)
      })
    )
  })
}
