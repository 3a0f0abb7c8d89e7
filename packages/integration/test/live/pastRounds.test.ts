/** An operator can see, hold and delete the past rounds of a job. */
import { assert, it } from "@effect/vitest"
import { Program, Runner } from "@toolscope/cluster"
import { Session, Signal } from "@toolscope/core"
import { Effect, Layer, Schema } from "effect"
import { readFileSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { inProcess } from "../../../cli/test/command.ts"
import { awaitStatus, poll } from "../../../cluster/test/live/checkout.ts"
import { newFile } from "../../../cluster/test/live/files.ts"

const Deposit = Signal.make("deposit", Schema.Int)
const Savings = Program.make("Savings", { input: Schema.Int, success: Schema.Int })
const live = Savings.layer((balance) =>
  Effect.map(Deposit.await, (amount) => (amount === 0 ? balance : Program.again(balance + amount)))
)

const onRunner = (file: string) => Effect.provide(Layer.provideMerge(live, Runner.sqlite(file)), { local: true })

const deposit = (amount: number) =>
  Effect.flatMap(Runner.Runner, ({ log }) => Deposit.send(log, "ada", amount, { id: `deposit ${amount}` }))

const closeAccount = Effect.andThen(deposit(0), Savings.runToEnd("ada", 0))

/** The job `ada` has taken deposits of 1 and 2 in its past rounds, and waits for the next. */
const restoreGoldenLog = Effect.map(newFile, (file) => {
  using database = new DatabaseSync(file)
  database.exec(readFileSync(new URL("../../../cluster/test/golden/0.15.0/rounds.sql", import.meta.url), "utf8"))
  return file
})

const command = (file: string, ...words: ReadonlyArray<string>) =>
  Effect.map(
    Effect.promise(() => inProcess([...words, "--log", file])),
    ({ code, stderr, stdout }) => {
      assert.strictEqual(code, 0, stderr)
      return stdout
    }
  )

it.live("a job of 0.15.0 continues in its third round, and still knows its signals", () =>
  Effect.flatMap(restoreGoldenLog, (file) =>
    Effect.gen(function* () {
      assert.deepStrictEqual([yield* deposit(2), yield* deposit(4)], [false, true])
      assert.strictEqual(yield* closeAccount, 7)
    }).pipe(onRunner(file))
  )
)

it.live("deleting old sessions takes the past rounds, and spares the job that waits", () =>
  Effect.gen(function* () {
    const file = yield* restoreGoldenLog
    assert.include(yield* command(file, "sessions", "delete", "--before", "2100-01-01"), "deleted 2 sessions")
    assert.strictEqual(yield* closeAccount.pipe(onRunner(file)), 3)
  })
)

it.live("deleting a job takes its past rounds", () =>
  Effect.gen(function* () {
    const file = yield* restoreGoldenLog
    assert.include(yield* command(file, "sessions", "delete", "ada"), "deleted 3 sessions")
  })
)

it.live("a restored job is held, and continues in its round once it is released", () =>
  Effect.gen(function* () {
    const file = yield* restoreGoldenLog
    assert.notInclude(yield* command(file, "sessions", "hold"), "toolscope-round")
    yield* command(file, "sessions", "release", "ada")
    assert.strictEqual(yield* closeAccount.pipe(onRunner(file)), 3)
  })
)

it.live("a later round takes no message of an earlier one again", () => {
  const Notes = Program.make("Notes", { input: Schema.Int })
  const taken: Array<unknown> = []
  const takeNotes = Effect.fnUntraced(
    function* (round: number) {
      yield* Deposit.await
      const session = yield* Session.make()
      taken.push(...(yield* session.receive))
      return round === 1 ? undefined : Program.again(1)
    },
    Effect.scoped,
    Effect.orDie
  )
  return Effect.gen(function* () {
    const { log } = yield* Runner.Runner
    assert.strictEqual(yield* Session.send(log, "ada", "first"), 1)
    yield* Effect.andThen(deposit(1), Notes.start("ada", 0))
    yield* poll(log.sessions, ({ length }) => length === 2)
    assert.strictEqual(yield* Session.send({ ...log }, "ada", "second"), 2)
    yield* Effect.andThen(deposit(2), awaitStatus(Notes, "ada", "Succeeded"))
    assert.lengthOf(taken, 2)
  }).pipe(Effect.provide(Layer.provideMerge(Notes.layer(takeNotes), Runner.sqlite(":memory:"))))
})
