import { assert, it } from "@effect/vitest"
import { Contract, Fanout, type Inbox, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { DatabaseSync } from "node:sqlite"
import { makeBank, makeRunner } from "../../core/test/job/waits/bank.ts"
import { folder, inProcess } from "./command.ts"

const parameters = Schema.Struct({ order: Schema.String })
const Refund = Tool.make("refund", { parameters, contract: Contract.irreversible, handler: () => Effect.die("lost") })
const Wire = Tool.make("wire", {
  parameters,
  contract: Contract.irreversible,
  approval: "always",
  handler: () => Effect.void
})
const refund = (order: string) => Effect.ignore(Fanout.call(Refund, { order }))
const programs = {
  direct: refund("1042\u001b[2J"),
  composed: Fanout.call(Tool.composite("desk", { tools: [Refund], handler: () => refund("2") }), {}),
  plain: Fanout.call(Tool.make("desk", { contract: Contract.readOnly, handler: () => refund("3") }), {}),
  asking: Fanout.call(Wire, { order: "4" })
}

const prepared = async (file: string) => {
  await Effect.gen(function* () {
    const log = yield* SqliteLog.make(file)
    for (const [id, program] of Object.entries(programs)) {
      yield* Effect.exit(Session.run<unknown, unknown, never>(program, { id, log }))
      yield* log.release(id)
    }
  }).pipe(Effect.scoped, Effect.runPromise)
  const run = (...args: ReadonlyArray<string>) => inProcess([...args, "--log", file])
  const json = async (...args: ReadonlyArray<string>) => JSON.parse((await run(...args, "--json")).stdout)
  const sessions = async (...args: ReadonlyArray<string>) =>
    ((await json("inbox", ...args)) as Inbox.Page).items.map(({ session }) => session).sort()
  return { run, json, sessions, id: (await json("inbox", "--session", "direct")).items[0].id as string }
}

it("lists by kind, tool, time and text, page by page", async () => {
  using dir = folder()
  const { json, run, sessions } = await prepared(dir.path("log.db"))
  assert.deepStrictEqual(await sessions("list"), ["asking", "composed", "direct", "plain"])
  assert.deepStrictEqual(await sessions("--kind", "approval", "--kind", "undo"), ["asking"])
  assert.deepStrictEqual(await sessions("--tool", "refund", "--text", "1042", "--since", "1 hour"), ["direct"])
  assert.deepStrictEqual(await sessions("--before", "1 hour"), [])
  const { next } = await json("inbox", "--limit", "3")
  assert.deepInclude(await json("inbox", "--after", next), { next: null })
  const { stdout } = await run("inbox", "--limit", "3")
  assert.include(stdout, `more entries: toolscope inbox --limit 3 --after ${next} --log`)
  assert.notInclude(stdout, "\u001b")
})

it("closes an entry once, and a copy of the session keeps the closing", async () => {
  using dir = folder()
  const { id, json, run, sessions } = await prepared(dir.path("log.db"))
  assert.include((await run("inbox", "show", id)).stdout, `toolscope inbox close ${id} --not-happened --log`)
  for (const flags of [[], ["--happened", "--keep"], ["--keep"]])
    assert.strictEqual((await run("inbox", "close", id, ...flags)).code, 2)
  const { item } = await json("inbox", "close", id, "--not-happened", "--by", "Ada", "--note", "not at the bank")
  assert.deepInclude(item.closed, { as: "notHappened", by: "Ada", note: "not at the bank" })
  assert.strictEqual((await json("inbox", "close", id, "--happened")).faults[0]._tag, "AlreadyClosed")
  assert.strictEqual((await json("inbox", "retry", "7")).faults[0]._tag, "UnknownEntry")
  assert.deepStrictEqual(await sessions("--closed"), ["direct"])
  await run("sessions", "export", "direct", dir.path("copy.db"))
  assert.strictEqual((await inProcess(["inbox", "--log", dir.path("copy.db")])).stdout, "the inbox is empty\n")
})

it("closes a write with the result for which its job waits", async () => {
  using dir = folder()
  const file = dir.path("log.db")
  const { bank, checkout } = makeBank(["loses"])
  const runJob = Effect.flatMap(SqliteLog.make(file), (log) => makeRunner(log).run(checkout)).pipe(
    Effect.scoped,
    Effect.provide(TestClock.layer())
  )
  await Effect.runPromise(runJob)
  const run = (...args: ReadonlyArray<string>) => inProcess(["inbox", ...args, "--log", file])
  const { id } = JSON.parse((await run("--json")).stdout).items[0]
  assert.include((await run("show", id)).stdout, `close ${id} --happened --result JSON`)
  const close = (...flags: ReadonlyArray<string>) => run("close", id, "--happened", ...flags)
  assert.include((await close()).stderr, "pass that as the result")
  assert.include((await close("--result", "r1")).stderr, "--result must be JSON")
  assert.include((await close("--result", '{"receipt": 1}')).stderr, "/receipt: Expected string")
  assert.strictEqual((await close("--result", '{"receipt": "r1"}')).code, 0)
  assert.deepStrictEqual([await Effect.runPromise(runJob), bank.mails], ["succeeded", ["r1"]])
})

it("finds sessions by their inner calls, and names the loose ends of a deleted one", async () => {
  using dir = folder()
  const { id, json, run, sessions } = await prepared(dir.path("log.db"))
  const found = await json("sessions", "list", "--tool", "refund", "--outcome", "Unknown")
  assert.sameMembers(
    found.sessions.map(({ id }: { id: string }) => id),
    ["direct", "composed", "plain"]
  )
  assert.include(
    (await run("sessions", "delete", "direct")).stdout,
    `with these inbox entries:\n  ${id} in session direct: refund`
  )
  assert.deepStrictEqual(await sessions("--kind", "doubt"), ["composed", "plain"])
})

it("retention spares a session until its entry is closed", async () => {
  using dir = folder()
  const { id, json, run, sessions } = await prepared(dir.path("log.db"))
  const retain = (...flags: ReadonlyArray<string>) => json("sessions", "delete", "--before", "2100-01-01", ...flags)
  const { deleted, spared } = await retain()
  assert.deepStrictEqual(deleted, [])
  assert.deepInclude(spared, { id: "direct", reason: "open" })
  assert.include((await run("sessions", "delete", "direct", "--keep-open")).stderr, "--keep-open applies only to")
  await run("inbox", "close", id, "--happened")
  assert.deepStrictEqual((await retain()).deleted, ["direct"])
  assert.deepStrictEqual(await sessions("--kind", "doubt"), ["composed", "plain"])
  assert.isEmpty((await retain("--keep-open")).deleted)
  assert.sameMembers((await retain("--no-keep-open")).deleted, ["composed", "plain"])
})

it("deletes sessions from a log that has no room to record the write of a dead process", async () => {
  using dir = folder()
  const { json } = await prepared(dir.path("log.db"))
  using database = new DatabaseSync(dir.path("log.db"))
  database.exec(`
    INSERT INTO toolscope_writes VALUES ('asking', 'call', 'hash', NULL, 'running', 0, 0, 0);
    CREATE TRIGGER no_room BEFORE INSERT ON toolscope_mail BEGIN SELECT zeroblob(1e10); END`)
  assert.deepInclude(await json("sessions", "delete", "direct"), { deleted: ["direct"] })
  assert.sameMembers((await json("sessions", "delete", "--before", "2100-01-01", "--no-keep-open")).deleted, [
    "composed",
    "plain"
  ])
})
