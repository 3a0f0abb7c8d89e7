/** `Program.list`, and the index behind it. */
import { afterAll, assert, describe, it } from "@effect/vitest"
import { Signal } from "@toolscope/core"
import { Encryption, SqliteLog } from "@toolscope/durable"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { readFileSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { Program, Runner } from "../../src/index.ts"
import { Rows } from "../../src/internal/list/rows.ts"
import { listJobsInLog } from "../../src/internal/shared/jobs.ts"
import { awaitStatus, Checkout, makeCheckout, onRunner, poll } from "./checkout.ts"
import { newFile } from "./files.ts"

const postgres = await startPostgres()
afterAll(() => postgres[Symbol.asyncDispose]())

const Go = Signal.make("go", Schema.Void)
const Input = Schema.Struct({ user: Schema.String, does: Schema.Literals(["succeed", "fail", "wait", "die"]) })
const Task = Program.make("Task", { input: Input, failure: Schema.String, key: ({ does, user }) => `${user} ${does}` })
const Other = Program.make("Other", { input: Schema.String })

const actions = { succeed: Effect.void, fail: Effect.fail("no"), wait: Effect.orDie(Go.await), die: Effect.die("bug") }
const programs = Layer.merge(
  Task.layer(({ does }) => actions[does], { owner: ({ user }) => user }),
  Other.layer(() => Effect.void)
)

const idsOf = (options?: Program.ListOptions) =>
  Effect.map(Task.list(options), ({ items }) => items.map(({ id }) => id))

/** From then on, only the index finds a job. */
const awaitIndex = Effect.flatMap(Runner.Runner, ({ cluster }) =>
  poll(Context.get(cluster, Rows)!.outdated(["Task"], Number.MAX_SAFE_INTEGER, 1), (rows) => rows.length === 0)
)

const startTasks = Effect.gen(function* () {
  const tasks = [
    ["done", "ada", "succeed", "Succeeded"],
    ["failed", "ada", "fail", "Failed"],
    ["waits", "ada", "wait", "AwaitsSignal"],
    ["queued", "ada", "wait", "Queued"],
    ["broken", "bob", "die", "AwaitsOperator"],
    ["of bob", "bob", "wait", "AwaitsSignal"]
  ] as const
  for (const [id, user, does, tag] of tasks) {
    yield* Task.start(id, { user, does })
    yield* awaitStatus(Task, id, tag)
  }
  yield* Other.run("other", "")
})

const encryption = Encryption.make([Buffer.alloc(32, 7)])

for (const [name, makeRunner] of [
  ["SQLite", () => Runner.sqlite(":memory:")],
  ["an encrypted PostgreSQL", () => Runner.postgres(postgres.newDatabase(), { encryption })]
] as const)
  describe(`a list on ${name}`, () => {
    const withTasks = <A, E>(effect: Effect.Effect<A, E, Runner.Runner>) =>
      Effect.provide(Effect.andThen(startTasks, effect), Layer.provideMerge(programs, makeRunner()))

    it.live("filters by status and owner, before and after the index has caught up with each change", () =>
      Effect.gen(function* () {
        const { log } = yield* Runner.Runner
        const expectLists = (...lists: ReadonlyArray<readonly [Program.ListOptions, ReadonlyArray<string>]>) => {
          const check = Effect.forEach(lists, ([options, ids]) =>
            Effect.map(idsOf(options), (found) => assert.deepStrictEqual(found, ids, JSON.stringify(options)))
          )
          return Effect.all([check, awaitIndex, check])
        }
        yield* expectLists(
          [{}, ["of bob", "broken", "queued", "waits", "failed", "done"]],
          [{ status: "Queued" }, ["queued"]],
          [{ status: ["Failed", "AwaitsOperator"] }, ["broken", "failed"]],
          [{ owner: "ada" }, ["queued", "waits", "failed", "done"]],
          [{ owner: "bob", status: "AwaitsSignal" }, ["of bob"]],
          [{ owner: "eve" }, []],
          [{ status: [] }, []]
        )
        assert.deepStrictEqual((yield* Task.list({ status: "Failed" })).items, [
          { id: "failed", _tag: "Failed", input: { user: "ada", does: "fail" }, error: "no" }
        ])

        yield* Go.send(log, "waits", undefined, { id: "1" })
        yield* Task.stop("of bob")
        yield* log.remove("done")
        yield* Task.run("done", { user: "bob", does: "succeed" })
        yield* awaitStatus(Task, "queued", "AwaitsSignal")
        yield* awaitStatus(Task, "of bob", "Failed")
        yield* expectLists(
          [{ status: "Succeeded" }, ["done", "waits"]],
          [{ status: "Failed" }, ["of bob", "failed"]],
          [{ status: "AwaitsSignal" }, ["queued"]],
          [{ status: ["Queued", "Running"] }, []],
          [{ owner: "ada" }, ["queued", "waits", "failed"]]
        )
      }).pipe(withTasks)
    )

    it.live("has pages that new and deleted jobs do not shift", () =>
      Effect.gen(function* () {
        const first = yield* Task.list({ limit: 3 })
        yield* Task.run("new", { user: "eve", does: "succeed" })
        yield* (yield* Runner.Runner).log.remove("queued")
        const { items, next } = yield* Task.list({ limit: 3, after: first.next })
        assert.deepStrictEqual([items.map(({ id }) => id), next], [["waits", "failed", "done"], undefined])
      }).pipe(withTasks)
    )
  })

it.live("names the jobs that its schema can no longer read, and refuses bad options", () =>
  Effect.gen(function* () {
    yield* Other.run("old", "text")
    const { items, unreadable } = yield* Program.make("Other", { input: Schema.Int }).list()
    assert.deepStrictEqual([items, unreadable.map(({ session }) => session)], [[], ["old"]])
    for (const options of [{ owner: undefined }, { status: "done" }, { limit: 0 }, { after: Number.NaN }])
      assert.include(
        String(yield* Effect.exit(Task.list(options as never))),
        `list: ${Object.keys(options)[0]} must be`
      )
  }).pipe(onRunner(programs))
)

const restore = (golden: string) =>
  Effect.tap(newFile, (file) =>
    Effect.sync(() => {
      using database = new DatabaseSync(file)
      database.exec(
        `PRAGMA foreign_keys = OFF; ${readFileSync(new URL(`../golden/${golden}`, import.meta.url), "utf8")}`
      )
    })
  )

const listInFile = Effect.fnUntraced(function* (file: string, program: string, options: Program.ListOptions) {
  const { items } = yield* listJobsInLog(yield* SqliteLog.make(file, { readOnly: true }), program, options)
  return items.map(({ _tag, id }) => `${id} ${_tag}`)
}, Effect.scoped)

it.live("has the jobs of 0.13, also before a runner has made the index", () =>
  Effect.gen(function* () {
    const file = yield* restore("0.13.0/checkout.sql")
    const expected = ["waits AwaitsAnswer", "paid Succeeded"]
    assert.deepStrictEqual(yield* listInFile(file, "Checkout", {}), expected)
    const { items } = yield* Effect.andThen(awaitIndex, Checkout.list()).pipe(onRunner(makeCheckout().live, file))
    assert.deepStrictEqual(
      items.map(({ _tag, id }) => `${id} ${_tag}`),
      expected
    )
    assert.deepStrictEqual(yield* listInFile(file, "Checkout", { status: "Succeeded" }), ["paid Succeeded"])
  })
)

it.live("reads the index as 0.14 wrote it", () =>
  Effect.gen(function* () {
    const file = yield* restore("0.14.0/jobIndex.sql")
    assert.deepStrictEqual(yield* listInFile(file, "Task", { owner: "ada", status: ["Queued", "Failed"] }), [
      "queued Queued",
      "failed Failed"
    ])
  })
)
