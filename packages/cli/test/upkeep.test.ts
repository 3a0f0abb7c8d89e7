/**
 * The command beside an application's open log: deletion, and keys.
 */
import { assert, it, onTestFinished, vi } from "@effect/vitest"
import { Contract, Fanout, Session, Tool } from "@toolscope/core"
import { Encryption, SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { randomBytes } from "node:crypto"
import { readFileSync, statSync } from "node:fs"
import { DatabaseSync, StatementSync } from "node:sqlite"
import { folder, inProcess } from "./command.ts"

const Pay = Tool.make("pay", {
  parameters: Schema.Struct({ order: Schema.String, note: Schema.String }),
  contract: Contract.once(["order"]),
  handler: () => Effect.void
})

const pay = (file: string, order: string, options: SqliteLog.Options = {}) =>
  Effect.flatMap(SqliteLog.make(file, options), (log) =>
    Session.run(Fanout.call(Pay, { order, note: "private ".repeat(20_000) }), { id: order, log })
  ).pipe(Effect.scoped, Effect.runPromise)

const beginRead = (file: string) => {
  const reader = new DatabaseSync(file)
  reader.exec("BEGIN; SELECT COUNT(*) FROM toolscope_ticks")
  return reader
}

const hasText = (file: string) => [file, `${file}-wal`].some((name) => readFileSync(name).includes("private"))

it("erases deleted text once a reader has finished, and warns if that takes too long", async () => {
  using dir = folder()
  const file = dir.path("log.db")
  await pay(file, "1")
  using reader = beginRead(file)
  const { code, stderr, stdout } = await inProcess(["sessions", "delete", "1", "--json", "--log", file])
  assert.deepStrictEqual([code, JSON.parse(stdout).deleted, hasText(file)], [0, ["1"], true])
  assert.include(stderr, "deleted text may still be")
  setTimeout(() => reader.exec("COMMIT"), 3_000)
  const again = await inProcess(["sessions", "delete", "--before", "30 days", "--log", file])
  assert.deepStrictEqual([again.stderr, hasText(file)], ["", false])
})

it("leaves the file's size under --keep-space, until a run without it", async () => {
  using dir = folder()
  const file = dir.path("log.db")
  await pay(file, "1")
  const { size } = statSync(file)
  const { stdout } = await inProcess(["sessions", "delete", "1", "--keep-space", "--log", file])
  assert.match(stdout, /^deleted 1 session\n.*without --keep-space/)
  assert.isAtLeast(statSync(file).size, size)
  await inProcess(["sessions", "delete", "--before", "30 days", "--log", file])
  assert.isBelow(statSync(file).size, size)
})

it.each([["inbox"], ["inbox", "identity", "pay", "order=1"], ["sessions", "list"], ["trace"]])(
  "reading with the old key first moves no secret: %s %s",
  async (...words) => {
    using dir = folder()
    const file = dir.path("log.db")
    const [old, current] = [randomBytes(32).toString("base64"), randomBytes(32).toString("base64")]
    await pay(file, "1", { encryption: Encryption.make([old]) })
    await pay(file, "2", { encryption: Encryption.make([current, old]) })
    vi.stubEnv("TOOLSCOPE_LOG_KEY", `${old},${current}`)
    onTestFinished(() => void vi.unstubAllEnvs())
    const { code, stderr } = await inProcess([
      ...words,
      ...(words[0] === "trace" ? ["--svg", dir.path("trace.svg")] : ["--log"]),
      file
    ])
    assert.strictEqual(code, 0, stderr)
    await pay(file, "3", { encryption: Encryption.make([current]) })
  }
)

const failTwice = (file: string, more: Partial<Contract.Acting>) => {
  const contract = Contract.once(() => "7", { repeat: "keyed", ...more })
  const pay = Fanout.call(Tool.make("pay", { contract, handler: () => Effect.die("down") }))
  return Effect.flatMap(SqliteLog.make(file), (log) =>
    Effect.forEach(["older", "newer"], (id) => Effect.delay(Effect.exit(Session.run(pay, { id, log })), 10))
  ).pipe(Effect.scoped, Effect.andThen(Effect.sleep("1 hour")), Effect.runPromise)
}

it.each([{ mergeTries: true }, { probe: () => Effect.succeed(false), landsWithin: 0 }])(
  "retention spares a quiet try: %o",
  async (more) => {
    using dir = folder()
    const file = dir.path("log.db")
    await failTwice(file, more)
    const { stdout } = await inProcess(["sessions", "delete", "--before", "1 minute", "--log", file])
    assert.include(stdout, "spared 2 with an open inbox entry")
  }
)

it("lists a merged try once its successor is deleted, and shows its release", async () => {
  using dir = folder()
  const file = dir.path("log.db")
  const run = async (...words: Array<string>) => (await inProcess([...words, "--log", file])).stdout
  await failTwice(file, { mergeTries: true })
  await run("sessions", "delete", "newer")
  const [{ id, session }] = JSON.parse(await run("inbox", "--json")).items
  assert.strictEqual(session, "older")
  const [, token] = /inbox release (\S+)/.exec(await run("inbox", "identity", "pay", "7"))!
  await run("inbox", "release", token!, "--by", "Ada", "--note", "not at the bank")
  assert.match(await run("inbox", "show", id), /released .* by Ada \(not at the bank\)/)
})

it("deletes old jobs in batches, and needs no statement for each one", async () => {
  using dir = folder()
  const countStatements = async (count: number): Promise<number> => {
    const file = dir.path(`${count}.db`)
    const ids = Array.from({ length: count }, (_, i) => `job-${i}`)
    const step = Session.step("step", Effect.void, { success: Schema.Void })
    await Effect.flatMap(SqliteLog.make(file), (log) =>
      Effect.forEach(ids, (id) => Session.run(step, { id, log }))
    ).pipe(Effect.scoped, Effect.runPromise)
    vi.setSystemTime(Date.now() + 60_000)
    using all = vi.spyOn(StatementSync.prototype, "all")
    const { stdout } = await inProcess(["sessions", "delete", "--before", "1 second", "--json", "--log", file])
    assert.sameMembers(JSON.parse(stdout).deleted, ids)
    return all.mock.calls.length
  }
  assert.strictEqual(await countStatements(10), await countStatements(2))
})
