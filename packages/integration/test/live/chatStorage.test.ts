/**
 * An operator's work on the log of `createChats`: restoring it, deleting from it, and finding it full or read-only.
 */
import { execFileSync } from "node:child_process"
import { mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { setTimeout as sleep } from "node:timers/promises"
import { afterAll, assert, describe, expect, it, onTestFinished, vi } from "vitest"
import { approvalIn, approve, type App, historyOf, openShop, say } from "../../../ai-sdk/test/bench/shop.ts"
import { toolscope } from "../../../cli/test/command.ts"
import { postgresFolder } from "../../../durable/test/install.ts"
import { startPostgres } from "../../../durable/test/postgres.ts"

const server = await startPostgres()
afterAll(() => server[Symbol.asyncDispose]())
const pooled = await server.startPooler()

const newFile = (): string => join(mkdtempSync(join(tmpdir(), "toolscope-storage-")), "chats.db")
const run = (program: string, ...args: ReadonlyArray<string>): string =>
  execFileSync(`${postgresFolder()}/${program}`, args, { encoding: "utf8" })

interface Database {
  readonly log: string
  /** Makes a backup, and returns the log into which it was restored. */
  readonly copy: () => string
  readonly contents: () => string
}

const sqlite = (log = newFile()): Database => ({
  log,
  copy: (file = newFile()) => {
    using db = new DatabaseSync(log)
    db.prepare("VACUUM INTO ?").run(file)
    return file
  },
  contents: () => {
    using db = new DatabaseSync(log)
    const tables = db.prepare("SELECT name FROM sqlite_master WHERE type = 'table'").all()
    return JSON.stringify(tables.map(({ name }) => db.prepare(`SELECT * FROM ${name as string}`).all()))
  }
})

const postgres = (url = server.newDatabase()): Database => {
  const logOf = (url: string) => `${pooled(url)}&options=--search_path%3Dchats`
  server.query(url, "CREATE SCHEMA chats")
  return {
    log: logOf(url),
    copy: (file = newFile(), restored = server.newDatabase()) => {
      run("pg_dump", "--format=custom", `--file=${file}`, url)
      run("pg_restore", "--single-transaction", `--dbname=${restored}`, file)
      return logOf(restored)
    },
    contents: () => run("pg_dump", "--data-only", url)
  }
}

const sessions = async (log: string, ...args: ReadonlyArray<string>): Promise<Record<string, unknown>> => {
  const { code, stderr, stdout } = await toolscope(["sessions", ...args, "--log", log, "--json"])
  assert.strictEqual(code, 0, stdout + stderr)
  return JSON.parse(stdout)
}

const untilShown = async (app: App, id: string, text: string): Promise<void> => {
  while (!(await historyOf(app, id)).includes(text)) await sleep(50)
}
const answered = '"end":"Answered"'

const watchOutput = (): (() => string) => {
  const spies = (["error", "log"] as const).map((name) => vi.spyOn(console, name).mockImplementation(() => {}))
  onTestFinished(() => spies.forEach((spy) => spy.mockRestore()))
  return () => spies.flatMap(({ mock }) => mock.calls.flat()).join(" ")
}

describe.each([
  ["SQLite", sqlite],
  ["PostgreSQL, in a schema behind PgBouncer", postgres]
])("%s", (_, create) => {
  it("a restored log pays nothing twice while it is held, and continues when it is released", async () => {
    const [database, ledger] = [create(), new Array<number>()]
    await using before = await openShop({ log: database.log }, ledger)
    await say(before, "ended")
    const [paid, open] = [await say(before, "paid", { calls: ["pay"] }), await say(before, "open", { calls: ["pay"] })]
    const log = database.copy()
    await approve(before, "paid", paid)
    await before.close()

    assert.deepStrictEqual((await sessions(log, "hold"))["held"], ["open", "paid"])
    await using app = await openShop({ log }, ledger)
    assert.match((await approve(app, "paid", paid)).text, /^409: .* held until an operator releases it/)
    assert.match((await say(app, "paid")).text, /^409/)
    await expect(app.delete("open")).rejects.toThrow("is held")
    assert.strictEqual((await say(app, "ended")).text, "Done.")
    await sessions(log, "answer", "paid", "--deny", approvalIn(paid))
    await sessions(log, "release", "--all")
    await untilShown(app, "paid", answered)
    assert.strictEqual((await approve(app, "open", open)).text, "Done.")
    assert.deepStrictEqual([ledger.length, new Set(ledger).size], [2, 2])
  })

  it("retention deletes a chat whose instructions have failed, and names the chats that it spares", async () => {
    const { contents, log } = create()
    watchOutput()
    let isReached = false
    const instructions = ({ chatId }: { readonly chatId: string }) => {
      if (chatId === "failed") throw new Error("no connection")
      return chatId === "slow" ? new Promise<string>(() => (isReached = true)) : "Be brief."
    }
    await using app = await openShop({ log, instructions, drain: 100 })
    for (let tries = 0; tries < 2; tries++) await say(app, "failed", { word: "marzipan" })
    await say(app, "open", { calls: ["pay"] })
    await app.work()
    void say(app, "slow")
    await vi.waitUntil(() => isReached, 30_000)
    await app.close()
    assert.deepInclude(await sessions(log, "delete", "--before", "2100-01-01"), {
      deleted: ["failed"],
      spared: [
        { id: "slow", reason: "unfinished" },
        { id: "open", reason: "suspended" }
      ]
    })
    assert.notInclude(contents(), "marzipan")
  })

  it("retention leaves nothing of a chat, not even in the memory of a running instance", async () => {
    const { contents, log } = create()
    let id = "ada"
    await using one = await openShop({ log, user: () => ({ id }) })
    await using other = await openShop({ log, user: () => ({ id }) })
    const talk = async (first: App, word: string) =>
      assert.strictEqual(
        (await approve(other, "secret", await say(first, "secret", { calls: ["pay"], word }))).text,
        word
      )
    await talk(one, "marzipan")
    await say(other, "secret")
    assert.include(await historyOf(one, "secret"), "marzipan")
    assert.deepStrictEqual((await sessions(log, "delete", "--before", "2100-01-01"))["deleted"], ["secret"])
    assert.notMatch(contents(), /marzipan|\bsecret\b|"ada/)
    id = "bob"
    await talk(other, "licorice")
    await say(other, "secret")
    assert.notInclude(await historyOf(one, "secret"), "marzipan")
    assert.strictEqual((await say(one, "secret")).text, "Done.")
    assert.strictEqual(await historyOf(one, "secret"), await historyOf(other, "secret"))
  })
})

it("a chat that is deleted by force during its answer leaves no text behind", async () => {
  const { contents, log } = sqlite()
  await using app = await openShop({ log })
  void say(app, "7", { word: "marzipan", times: 160, gap: 50 })
  await untilShown(app, "7", "marzipanmarzipan")
  await sessions(log, "delete", "7", "--force")
  // the instance tries again after five seconds, and then finds the chat deleted
  do await sleep(3_500)
  while (/marzipan|"wanted"/.test(contents()))
  assert.strictEqual(await historyOf(app, "7"), "[]")
})

it("a reviewer reads the imported answers and the attachments that the user's page has", async () => {
  const log = newFile()
  await using app = await openShop({ log })
  const receipt = {
    type: "file",
    mediaType: "application/pdf",
    filename: "receipt.pdf",
    url: "data:;base64,AAAA"
  } as const
  const call = {
    type: "tool-pay",
    toolCallId: "1",
    state: "output-available",
    input: { order: 7 },
    output: "sent"
  } as const
  await app.import(
    "7",
    [
      { id: "0", role: "assistant", parts: [{ type: "text", text: "Welcome." }] },
      { id: "1", role: "user", parts: [receipt, { type: "text", text: "My money?" }] },
      { id: "2", role: "assistant", parts: [call, { type: "text", text: "Paid on Monday." }] }
    ],
    { owner: "ada" }
  )
  await say(app, "7", { calls: ["pay"] })
  const { stdout } = await toolscope(["sessions", "show", "7", "--log", log])
  assert.match(
    stdout,
    /Welcome\..*attachment: receipt\.pdf.*My money\?.*pay\(\{"order":7\}\) → "sent".*Paid on Monday/s
  )
  assert.notMatch(stdout, /stopped|the chat begins/)
})

it("a full log is named in the server's output, and the page gets an error", async () => {
  const output = watchOutput()
  await using app = await openShop({ log: newFile(), maxBytes: 400_000 })
  const { chunks } = await say(app, "7", { word: "x".repeat(10_000), times: 80 })
  assert.strictEqual(chunks.at(-1)!["type"], "error")
  assert.include(output(), "the log is full")
})

it("so is a database that turns read-only during an answer, which continues afterwards", async () => {
  const [output, log] = [watchOutput(), server.newDatabase()]
  const setReadOnly = (to: string) => {
    server.query(log, `ALTER SYSTEM SET default_transaction_read_only = ${to}`)
    server.query(log, "SELECT pg_reload_conf()")
  }
  await using app = await openShop({ log })
  const answer = say(app, "7", { times: 60, gap: 50 })
  await untilShown(app, "7", "Done.")
  setReadOnly("on")
  assert.strictEqual((await answer).chunks.at(-1)!["type"], "error")
  assert.include(output(), "read-only")
  assert.match((await say(app, "8")).text, /^503/)
  setReadOnly("off")
  await untilShown(app, "7", answered)
})
