/** `toolscope sessions signal`, and the signals that `show` lists and `delete` removes. */
import { assert, it } from "@effect/vitest"
import { Session, Signal } from "@toolscope/core"
import { awaitSignalUntil } from "@toolscope/core/internal/shared/runners"
import { SqliteLog, type SqlLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { folder, inProcess } from "./command.ts"

const Shipped = Signal.make("shipped", Schema.Struct({ parcel: Schema.String }))

const withLog = <A, E>(file: string, use: (log: SqlLog.SqlLog) => Effect.Effect<A, E>) =>
  Effect.runPromise(Effect.scoped(Effect.flatMap(SqliteLog.make(file), use)))

const runOrder = (file: string) =>
  withLog(file, (log) =>
    Effect.catchTag(Session.run(Shipped.await, { id: "order", log }), "Suspended", () => Effect.void)
  )

it("shows for what a job waits, checks a value by the job's schema, and counts it once", async () => {
  using dir = folder()
  const file = dir.path("log.db")
  const sessions = (...words: Array<string>) => inProcess(["sessions", ...words, "--log", file])
  await runOrder(file)
  const shown = (await sessions("show", "order")).stdout
  assert.match(shown, /it waits for the signal shipped: `toolscope sessions signal --log \S+ order shipped 'JSON'`/)
  assert.notInclude(shown, "sessions answer")
  for (const [value, message] of [
    ["P1", "not JSON"],
    ['{"parcel":7}', "schema: /parcel: "]
  ] as const) {
    const { code, stderr } = await sessions("signal", "order", "shipped", value)
    assert.strictEqual(code, 2)
    assert.include(stderr, message)
  }
  assert.include(
    (await sessions("signal", "order", "shiped", "{}")).stderr,
    "order waits for shipped, and not for shiped"
  )
  const send = (...flags: Array<string>) => sessions("signal", "order", "shipped", '{"parcel":"P1"}', ...flags)
  assert.strictEqual((await send()).stdout, "sent shipped to order\n")
  assert.deepStrictEqual(await runOrder(file), { parcel: "P1" })
  assert.include((await send()).stdout, "sent before")
  assert.include((await send("--sender-id", "event-2")).stderr, "has succeeded without reading it")
  assert.include((await sessions("show", "order")).stdout, "unread signal shipped with the id event-2")
})

it("deletes the old signals of a job that never began, and an ended job with an unread one", async () => {
  using dir = folder()
  const file = dir.path("log.db")
  const sessions = (...words: Array<string>) => inProcess(["sessions", ...words, "--log", file])
  const send = (job: string, id: string) => withLog(file, (log) => Shipped.send(log, job, { parcel: id }, { id }))
  for (const id of ["1", "2"]) await send("order", id)
  await runOrder(file)
  assert.include((await sessions("signal", "typo", "shipped", "{}")).stderr, "no job has the id typo yet")
  const deleteBefore = async (time: string): Promise<unknown> =>
    JSON.parse((await sessions("delete", "--before", time, "--json")).stdout)
  assert.deepInclude(await deleteBefore("1 day"), { deleted: [] })
  assert.lengthOf(await withLog(file, (log) => Signal.unread(log, "typo")), 1)
  assert.deepInclude(await deleteBefore("2999-01-01"), { deleted: ["order"], signals: 1 })
  assert.deepStrictEqual(await withLog(file, (log) => Effect.forEach(["typo", "order"], log.mail)), [[], []])
})

it("deletes a parent only with its children, which would otherwise go on", async () => {
  using dir = folder()
  const file = dir.path("log.db")
  const remove = (...words: Array<string>) => inProcess(["sessions", "delete", ...words, "--log", file])
  await runOrder(file)
  const awaitOrder = awaitSignalUntil("toolscope/child key order", Schema.Null, undefined)
  for (const id of ["a", "b", "c"]) await withLog(file, (log) => Effect.flip(Session.run(awaitOrder, { id, log })))
  assert.include((await remove("a")).stderr, "a waits for its child order, which would go on")
  assert.strictEqual((await remove("a", "--force")).code, 0)
  assert.strictEqual((await remove("b", "order")).stdout, "deleted 2 sessions\n")
  assert.strictEqual((await remove("c")).code, 0)
})

it("keeps the mailbox of a job with an empty id when it deletes another", async () => {
  using dir = folder()
  const file = dir.path("log.db")
  await runOrder(file)
  await withLog(file, (log) => log.post("", { question: "q", askedAt: 0, reply: { answer: 1 } }))
  await inProcess(["sessions", "delete", "order", "--log", file])
  assert.lengthOf(await withLog(file, (log) => log.mail("")), 1)
})
