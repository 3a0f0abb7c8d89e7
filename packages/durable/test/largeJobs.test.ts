/** A script that closes or answers all entries of one job reads that job once, and still sees what others do meanwhile. */
import { assert, describe, it, onTestFinished, vi } from "@effect/vitest"
import { Contract, Fanout, Inbox, type Log, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { StatementSync } from "node:sqlite"
import { SqliteLog } from "../src/index.ts"

const badGateway = Object.assign(new Error("bad gateway"), { status: 502 })

const mailAll = (log: Log.Log, count: number, approval: "always" | "never", error: unknown = badGateway) => {
  const handler = () => Effect.fail(error)
  const Mail = Tool.make("mail", {
    parameters: Schema.Int,
    failure: Schema.Unknown,
    contract: Contract.request(),
    approval,
    handler
  })
  const mails = Array.from({ length: count }, (_, i) => Plan.settled(Plan.call(Mail, i)))
  return Effect.exit(Session.run(Fanout.run(Plan.all(mails)), { id: "night", log }))
}

const withEntries = Effect.fnUntraced(function* (count: number, error?: unknown) {
  const log = yield* SqliteLog.make(":memory:")
  yield* mailAll(log, count, "never", error)
  const { items } = yield* Inbox.list(log, { kinds: ["doubt", "error"] })
  assert.lengthOf(items, count)
  return { log, ids: items.map(({ id }) => id) }
})

const withQuestions = Effect.fnUntraced(function* (count: number) {
  const log = yield* SqliteLog.make(":memory:")
  yield* mailAll(log, count, "always")
  return { log, ids: (yield* Session.questions(log, "night")).map(({ id }) => id) }
})

/** The length of all rows that SQLite returns meanwhile. */
const measureReads = Effect.fnUntraced(function* (effect: Effect.Effect<unknown, unknown>) {
  const all = vi.spyOn(StatementSync.prototype, "all")
  onTestFinished(() => all.mockRestore())
  yield* effect
  const { length } = JSON.stringify(all.mock.results)
  all.mockRestore()
  return length
})

const reasonOf = (effect: Effect.Effect<unknown, { readonly reason: { readonly _tag: string } }>) =>
  Effect.match(effect, { onFailure: ({ reason }) => reason._tag, onSuccess: () => "accepted" })

describe("closing the entries of one job", () => {
  it.live("reads no more for each entry of a large job than of a small one", () =>
    Effect.gen(function* () {
      const readsPerEntry = Effect.fnUntraced(function* (count: number) {
        const { ids, log } = yield* withEntries(count)
        return (
          (yield* measureReads(Effect.forEach(ids, (id) => Inbox.close(log, id, "happened", { result: 1 })))) / count
        )
      })
      assert.isBelow(yield* readsPerEntry(24), 2 * (yield* readsPerEntry(4)))
    })
  )

  it.live.each([badGateway, { _tag: "Declined", status: 400 }])(
    "returns each entry as the inbox then shows it: %s",
    (error) =>
      Effect.gen(function* () {
        const { ids, log } = yield* withEntries(3, error)
        const closed = yield* Effect.forEach(ids, (id) => Inbox.close(log, id, "notHappened", { by: "Ada" }))
        assert.deepStrictEqual(closed, yield* Effect.forEach(ids, (id) => Inbox.get(log, id)))
      })
  )

  it.live("refuses what a first closing would refuse", () =>
    Effect.gen(function* () {
      const { ids, log } = yield* withEntries(4)
      const [first = "", second = "", third = "", fourth = ""] = ids
      yield* Inbox.close(log, first, "happened")
      assert.strictEqual(yield* reasonOf(Inbox.close(log, second, "kept")), "BadRequest")
      assert.strictEqual(yield* reasonOf(Inbox.close(log, second, "happened", { prefix: "day" })), "UnknownEntry")
      assert.strictEqual(yield* reasonOf(Inbox.close(log, second, "happened", { session: "day" })), "UnknownEntry")
      // a copy of the log remembers nothing, like another process
      yield* Inbox.close({ ...log }, second, "happened")
      assert.strictEqual(yield* reasonOf(Inbox.close(log, second, "notHappened")), "AlreadyClosed")
      yield* Inbox.close(log, third, "happened")
      yield* log.remove("night")
      assert.strictEqual(yield* reasonOf(Inbox.close(log, fourth, "happened")), "UnknownEntry")
    })
  )
})

describe("answering the questions of one job", () => {
  it.live("reads no more for each question of a large job than of a small one", () =>
    Effect.gen(function* () {
      const readsPerAnswer = Effect.fnUntraced(function* (count: number) {
        const { ids, log } = yield* withQuestions(count)
        return (yield* measureReads(Effect.forEach(ids, (id) => Session.answer(log, "night", id, true)))) / count
      })
      assert.isBelow(yield* readsPerAnswer(48), 2 * (yield* readsPerAnswer(8)))
    })
  )

  it.live("refuses an answer after another one, a stop or a deletion", () =>
    Effect.gen(function* () {
      const { ids, log } = yield* withQuestions(10)
      const answer = (i: number) => reasonOf(Session.answer(log, "night", ids[i]!, true))
      assert.deepStrictEqual([yield* answer(0), yield* answer(0)], ["accepted", "AlreadyAnswered"])
      yield* Session.stop(log, "night")
      assert.strictEqual(yield* answer(1), "Withdrawn")
      yield* log.remove("night")
      assert.strictEqual(yield* answer(2), "UnknownQuestion")
    })
  )
})
