/**
 * A session skips what this process has replayed before, and continues as a replay would.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Log, Plan, Question, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { withSeededIds } from "../../seeded.ts"

const key = Symbol("words")

const Shout = Tool.make("shout", {
  parameters: Schema.String,
  success: Schema.String,
  cost: { coins: 2 },
  contract: Contract.compensable({ compensate: () => Effect.void }),
  handler: (word) => Effect.succeed(word.toUpperCase())
})
const Ask = Tool.make("ask", {
  parameters: Schema.String,
  success: Schema.String,
  cost: { coins: 2 },
  contract: Contract.readOnly,
  handler: () => Question.ask({ prompt: "Which?", schema: Schema.String })
})

interface Options {
  readonly between?: Effect.Effect<void>
  readonly coins?: number
  readonly own?: symbol | null
  readonly part?: (session: Session.Session) => Effect.Effect<unknown, Log.LogError>
}

/** Shouts each message in a part. `visited` counts the parts that this run has not skipped. */
const shouting = ({ between = Effect.void, coins = 100, own = key, part = () => Effect.void }: Options = {}) =>
  Effect.gen(function* () {
    const session = yield* Session.make({ budget: { costs: { coins } } })
    const bookmark = own === null ? undefined : yield* session.bookmark<ReadonlyArray<string>>(own)
    const words = [...(bookmark?.value ?? [])]
    for (let visited = 0; ; visited++) {
      const [message] = yield* session.receive
      if (message === undefined) return { words, visited, coins: session.usage().coins!.used, epoch: session.epoch() }
      yield* between
      const shouted = Effect.tap(
        session.fanout(Plan.call(message.content === "ask" ? Ask : Shout, message.content as string)),
        () => part(session)
      )
      words.push(yield* session.once(shouted, { success: Schema.String }))
      bookmark?.move(() => [...words])
    }
  }).pipe(Effect.scoped)

const post = (log: Log.Log, word: string, program = shouting(), id = "s") =>
  Effect.andThen(Session.send(log, id, word), Session.run(program, { id, log }))

const postAll = (log: Log.Log, words: Iterable<string>, program = shouting(), id = "s") =>
  Effect.map(
    Effect.forEach([...words], (word) => post(log, word, program, id)),
    (results) => results.at(-1)!
  )

const answerLast = (log: Log.Log) =>
  Effect.flatMap(Session.questions(log, "s"), (all) => Session.answer(log, "s", all.at(-1)!.id, "this"))

/** The same log in another process. */
const elsewhere = (log: Log.Log): Log.Log => ({ ...log })

describe("a bookmark", () => {
  it.effect("lets a run read and replay the same amount, however long the log is", () =>
    Effect.gen(function* () {
      const memory = Log.memory()
      const read: Array<number> = []
      const counted = (opened: Effect.Effect<Log.Opened, Log.LogError>) =>
        Effect.tap(opened, ({ ticks }) => Effect.sync(() => read.push(ticks.length)))
      const without = (id: string, gap: Log.Gap) => counted(memory.open.without!(id, gap))
      const log = { ...memory, open: Object.assign((id: string) => counted(memory.open(id)), { without }) }
      const result = yield* postAll(log, "abcdefgh")
      assert.deepStrictEqual(result, { words: "ABCDEFGH".split(""), visited: 2, coins: 16, epoch: 8 })
      assert.strictEqual(read.length, 8)
      assert.strictEqual(new Set(read.slice(2)).size, 1)
    })
  )

  it.effect("leads to the same log as full replays do", () =>
    Effect.gen(function* () {
      const program = Effect.andThen(Session.step("first", Effect.void, { success: Schema.Void }), shouting())
      const [warm, cold] = [Log.memory(), Log.memory()]
      for (const word of "abcde") {
        yield* withSeededIds(1)(post(warm, word, program))
        yield* withSeededIds(1)(post(elsewhere(cold), word, program))
      }
      assert.deepStrictEqual(yield* warm.read("s"), yield* cold.read("s"))
      assert.strictEqual((yield* post(warm, "f", program)).visited, 2)
    })
  )

  it.effect("works with a log that can only be read whole, and does not bypass its wrapper", () =>
    Effect.gen(function* () {
      const memory = Log.memory()
      let opened = 0
      const log = { ...memory, open: (id: string) => (opened++, memory.open(id)) }
      assert.deepStrictEqual(yield* postAll(log, "abcde"), {
        words: "ABCDE".split(""),
        visited: 2,
        coins: 10,
        epoch: 5
      })
      assert.strictEqual(opened, 5)
    })
  )

  it.effect("replays what another process has added", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      yield* postAll(log, "abc")
      yield* postAll(elsewhere(log), "de")
      assert.deepStrictEqual(yield* post(log, "f"), { words: "ABCDEF".split(""), visited: 4, coins: 12, epoch: 6 })
    })
  )

  it.effect("counts the skipped spending against a changed budget", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      yield* postAll(log, "abcd")
      const error = yield* Effect.flip(post(log, "e", shouting({ coins: 9 })))
      assert.include(String(error), "8 of 9 coins")
    })
  )

  it.effect("keeps the skipped questions, and accepts an answer to a new one", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const answer = Effect.gen(function* () {
        yield* Effect.flip(post(log, "ask"))
        yield* answerLast(log)
        return yield* Session.run(shouting(), { id: "s", log })
      })
      yield* Effect.all([post(log, "a"), answer, postAll(log, "bc")])
      assert.deepInclude(yield* answer, { words: ["A", "this", "B", "C", "this"], visited: 1 })
      const questions = yield* Session.questions(log, "s")
      assert.strictEqual(questions.length, 2)
      assert.deepStrictEqual(questions, yield* Session.questions(elsewhere(log), "s"))
      const again = yield* Effect.flip(Session.answer(log, "s", questions[0]!.id, "that"))
      assert.strictEqual(again.reason._tag, "AlreadyAnswered")
    })
  )

  for (const words of ["x", "vwxyz", "uvwxyz"])
    it.effect(`does not count for a later session with the same id and ${words.length} parts`, () =>
      Effect.gen(function* () {
        let memory = Log.memory()
        const without = (id: string, gap: Log.Gap) => memory.open.without!(id, gap)
        const log: Log.Log = {
          open: Object.assign((id: string) => memory.open(id), { without }),
          read: (id) => memory.read(id),
          post: (id, mail) => memory.post(id, mail)
        }
        yield* postAll(log, "abwxyz")
        memory = Log.memory()
        yield* postAll(memory, words)
        const result = yield* Session.run(shouting(), { id: "s", log })
        assert.deepStrictEqual(result.words, words.toUpperCase().split(""))
      })
    )

  for (const [name, own] of [
    ["takes none", null],
    ["has another key", Symbol("other")]
  ] as const)
    it.effect(`is given up for a program that ${name}`, () =>
      Effect.gen(function* () {
        const log = Log.memory()
        yield* postAll(log, "abcd")
        const result = yield* post(log, "e", shouting({ own }))
        assert.deepStrictEqual(result, { words: "ABCDE".split(""), visited: 5, coins: 10, epoch: 5 })
        assert.strictEqual((yield* Session.runs(log, "s")).length, 5)
      })
    )

  it.effect("skips nothing if the program runs something else between the parts", () =>
    Effect.gen(function* () {
      const between = Session.step("between", Effect.void, { success: Schema.Void })
      const result = yield* postAll(Log.memory(), "abcde", shouting({ between }))
      assert.deepInclude(result, { words: "ABCDE".split(""), visited: 5 })
    })
  )

  it.effect("is given up if a call that was left behind has ended since", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const deaf = Plan.effect(Effect.uninterruptible(Effect.sleep("1 minute")), Contract.readOnly)
      const part = (session: Session.Session) =>
        Effect.andThen(
          Effect.ignore(session.fanout(deaf, { timeout: "1 second", drain: "1 second" })),
          Session.send(log, "s", "ask")
        )
      yield* postAll(log, "ab")
      const leaving = yield* Effect.forkChild(Effect.flip(post(log, "c", shouting({ part }))))
      yield* TestClock.adjust("2 minutes")
      yield* Fiber.join(leaving)
      yield* answerLast(log)
      const run = Session.run(shouting(), { id: "s", log })
      // the end of the call follows the result of its part
      assert.deepInclude(yield* Session.run(shouting(), { id: "s", log }), { words: ["A", "B", "C", "this"] })
      assert.deepInclude(yield* run, { visited: 4, coins: 8 })
      assert.deepInclude(yield* run, { visited: 0, coins: 8 })
    })
  )

  it.effect("makes room for the bookmarks of other sessions", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const long = "x".repeat(9_000_000)
      for (const id of ["old", "new"]) yield* postAll(log, [long, "b", "c"], shouting(), id)
      assert.strictEqual((yield* post(log, "d", shouting(), "new")).visited, 2)
      assert.strictEqual((yield* post(log, "d", shouting(), "old")).visited, 4)
    })
  )

  it.effect("is empty outside a stored program", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual((yield* shouting()).words, [])
    })
  )
})
