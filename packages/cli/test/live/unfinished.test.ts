/**
 * The command on jobs that nobody has finished, and on a double click.
 */
import { assert, it } from "@effect/vitest"
import { AiTools, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Inbox, Plan, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { LanguageModel } from "effect/ai"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { DatabaseSync } from "node:sqlite"
import { makeShop, trip } from "../../../core/test/inbox/checkout.ts"
import { folder, inProcess } from "../command.ts"
import { noteCrash } from "../../../core/test/job/crashes/noteCrash.ts"

it.live("lists entries for review unless told not to, and treats a closed job as ended", () =>
  Effect.gen(function* () {
    const file = (yield* Effect.acquireDisposable(Effect.sync(folder))).path("log.db")
    const log = yield* SqliteLog.make(file)
    const { checkout } = makeShop()
    for (const id of ["first", "second"]) yield* Session.run(checkout(), { id, log })
    for (const id of ["left", "forced"]) {
      const begun = Latch.makeUnsafe()
      const Hang = Tool.make("hang", {
        contract: Contract.readOnly,
        handler: () => Effect.andThen(begun.open, Effect.never)
      })
      yield* Effect.raceFirst(
        Session.run(checkout(Fanout.call(Hang)), { id, log, onInterrupt: "handOver", drain: 200 }),
        begun.await
      )
    }
    const Ask = Tool.make("ask", { contract: Contract.readOnly, approval: "always", handler: () => Effect.void })
    yield* Effect.ignore(Session.run(checkout(Fanout.call(Ask)), { id: "approved", log }))
    yield* Session.answer(log, "approved", (yield* Session.questions(log, "approved"))[0]!.id, true)
    const database = new DatabaseSync(file, { timeout: 5_000 })
    database.exec("UPDATE toolscope_writes SET alive = 0")
    const text = (...args: ReadonlyArray<string>) =>
      Effect.promise(async () => (await inProcess([...args, "--log", file])).stdout)
    const json = (...args: ReadonlyArray<string>) =>
      Effect.map(text(...args, "--json"), (printed) => JSON.parse(printed))
    const idOf = (session: string) =>
      Effect.map(json("inbox", "--review", "--session", session), ({ items }): string => items[0].id)

    assert.match(yield* text("inbox"), /undo \(doubled\).*stalled \(unfinished\)/s)
    assert.isEmpty((yield* json("inbox", "--no-review")).items)
    assert.match(
      yield* text("inbox", "show", yield* idOf("left")),
      /write +book, request id.*writes undone:\n.*--not-happened.*--keep/s
    )
    assert.include(yield* text("sessions", "delete", "forced", "--force"), "kept or undone, request id")
    assert.include(yield* text("inbox", "close", yield* idOf("left"), "--not-happened"), "its job has ended")
    yield* text("inbox", "close", yield* idOf("approved"), "--keep")
    for (const id of ["left", "approved"])
      assert.match(yield* text("sessions", "show", id), /: interrupted.*: Ended, /s)

    database.exec("UPDATE toolscope_ticks SET time = 1")
    database.close()
    const { deleted, spared } = yield* json("sessions", "delete", "--before", "2020-01-01", "--keep-open")
    assert.sameMembers(deleted, ["first", "second", "approved"])
    assert.deepStrictEqual(spared, [{ id: "left", reason: "open" }])
  })
)

it.live("spares the killed atomic turn of a conversation with --keep-open, until its entry is closed", () =>
  Effect.gen(function* () {
    const files = yield* Effect.acquireDisposable(Effect.sync(folder))
    const [live, left] = [files.path("live.db"), files.path("left.db")]
    const execute = (file: string, statement: string): void => {
      using database = new DatabaseSync(file, { timeout: 5_000 })
      database.exec(statement)
    }
    // a copy of the file is what a kill at this moment would leave
    const Copy = Tool.make("copy", {
      contract: Contract.make({ effect: "additive" }),
      handler: () => Effect.sync(() => execute(live, `VACUUM INTO '${left}'`)),
      compensate: () => Effect.void
    })
    const { layer, toolkit } = AiTools.toToolkit([makeShop().Book, Copy])
    const model = ScriptedModel.layer([
      [
        { call: "book", params: trip },
        { call: "copy", params: {} }
      ]
    ])
    yield* LanguageModel.generateText({ prompt: "Go", toolkit, concurrency: 1 }).pipe(
      AiTools.runCalls({ plan: (calls) => Plan.atomic(Plan.all(calls.map(({ plan }) => plan))) }),
      AiTools.conversation("chat"),
      Effect.provide([layer, model, SqliteLog.layer(live)])
    )
    execute(
      left,
      "UPDATE toolscope_writes SET alive = 0; UPDATE toolscope_ticks SET time = 1; UPDATE toolscope_sessions SET pid = 0"
    )
    const json = (...args: ReadonlyArray<string>) =>
      Effect.promise(async () => JSON.parse((await inProcess([...args, "--json", "--log", left])).stdout))
    const prune = json("sessions", "delete", "--before", "2020-01-01", "--keep-open")
    for (const [tool, verdict] of [
      ["copy", "--not-happened"],
      ["book", "--keep"]
    ] as const) {
      assert.isEmpty((yield* prune).deleted)
      yield* json("inbox", "close", (yield* json("inbox", "--review", "--tool", tool)).items[0].id, verdict)
    }
    execute(left, "UPDATE toolscope_ticks SET time = 1")
    assert.lengthOf((yield* prune).deleted, 1)
  })
)

it.live("shows a job that has crashed too often, until it continues or is ended", () =>
  Effect.gen(function* () {
    const file = (yield* Effect.acquireDisposable(Effect.sync(folder))).path("log.db")
    const log = yield* SqliteLog.make(file)
    const Read = Tool.make("read", { contract: Contract.readOnly, handler: () => Effect.void })
    for (const id of ["mended", "ended"]) {
      yield* noteCrash(log, id)
      yield* Effect.flip(Session.run(Fanout.call(Read), { id, log, maxCrashes: 1 }))
    }
    const text = (...args: ReadonlyArray<string>) =>
      Effect.promise(async () => (await inProcess([...args, "--log", file])).stdout)
    const list = Effect.map(text("inbox", "--review", "--json"), (printed) => JSON.parse(printed).items)
    assert.match(yield* text("inbox"), /stalled \(unfinished\) +person +mended +job +its process has/)
    assert.isEmpty(JSON.parse(yield* text("inbox", "--no-review", "--json")).items)

    yield* Session.run(Fanout.call(Read), { id: "mended", log })
    const [{ id, session }, ...others] = yield* list
    assert.deepStrictEqual([session, others], ["ended", []])
    assert.match(yield* text("inbox", "show", id), /job cannot continue.*crashed once.*run the job again.*--keep/s)
    assert.include(yield* text("inbox", "close", id, "--keep"), "its job has ended, and nothing is undone")
    assert.isEmpty(yield* list)
    assert.match(yield* text("sessions", "show", "ended"), /: interrupted/)
  })
)

it.live("closing removes the entry of a job that release 0.10 has continued", () =>
  Effect.gen(function* () {
    const log = yield* SqliteLog.make(":memory:")
    const job = Fanout.call(Tool.make("read", { contract: Contract.readOnly, handler: () => Effect.void }))
    yield* noteCrash(log, "7")
    yield* Effect.flip(Session.run(job, { id: "7", log, maxCrashes: 1 }))
    const list = Effect.map(Inbox.list(log, { review: true }), ({ items }) => items)
    const [entry] = yield* list
    // that release ends no record, so the index does not hear of it
    yield* Session.run(job, { id: "7", log: { ...log, post: () => Effect.succeed(true) } })
    assert.lengthOf(yield* list, 1)
    assert.include((yield* Effect.flip(Inbox.close(log, entry!.id, "kept"))).message, "its job has continued")
    assert.isEmpty(yield* list)
  })
)
