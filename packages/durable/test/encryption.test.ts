import { assert, describe, it } from "@effect/vitest"
import { SqliteClient } from "@effect/sql-sqlite-node"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import { SqlClient } from "effect/sql"
import * as TestClock from "effect/testing/TestClock"
import { randomBytes } from "node:crypto"
import { Encryption, SqlLog } from "../src/index.ts"

const [first, second] = [randomBytes(32), randomBytes(32)]

/** A session with a tick and an answer, both secret, and the database that has them. */
const stored = Effect.gen(function* () {
  const sql = yield* SqlClient.SqlClient
  const open = (...keys: readonly [Encryption.Key, ...Array<Encryption.Key>]) =>
    SqlLog.make({ encryption: Encryption.make(keys) })
  const log = yield* open(first)
  const opened = yield* log.open("trip")
  for (const tick of ["secret 1", "secret 2"]) opened.append(tick)
  yield* opened.flush
  yield* log.post("trip", { question: "room", askedAt: 1, reply: { answer: "secret 3" } })
  const whyUnreadable = (of: SqlLog.SqlLog) =>
    Effect.map(Effect.flip(of.read("trip")), ({ reason }) => reason._tag === "Unreadable" && reason.message)
  return { sql, open, log, whyUnreadable }
})
const database = Effect.provide(SqliteClient.layer({ filename: ":memory:" }))

describe("an encrypted log", () => {
  it.effect("stores nothing of ticks and answers in plain text", () =>
    Effect.gen(function* () {
      const { sql } = yield* stored
      const rows = yield* sql`SELECT body FROM toolscope_ticks UNION ALL SELECT body FROM toolscope_mail`
      assert.strictEqual(rows.length, 3)
      assert.notInclude(JSON.stringify(rows), "secret")
    }).pipe(database)
  )

  it.effect("reads the answer to a question whose id has half an emoji", () =>
    Effect.gen(function* () {
      const { log } = yield* stored
      const mail = { question: "Party 🎉".slice(0, 7), askedAt: 1, reply: { answer: true } }
      yield* log.post("party", mail)
      assert.deepStrictEqual(yield* log.mail("party"), [mail])
    }).pipe(database)
  )

  it.effect("refuses rows that somebody has changed, moved or written without the key", () =>
    Effect.gen(function* () {
      const { log, sql, whyUnreadable } = yield* stored
      const [row] = yield* sql<{ readonly body: string }>`SELECT body FROM toolscope_ticks WHERE seq = 1`
      const { body } = row!
      const put = (text: string) => sql`UPDATE toolscope_ticks SET body = ${text} WHERE seq = 0`
      yield* put(body)
      assert.strictEqual(
        yield* whyUnreadable(log),
        "tick 0 of session trip cannot be read: somebody has changed or moved it"
      )
      const at = body.length - 10
      yield* put(body.slice(0, at) + (body[at] === "A" ? "B" : "A") + body.slice(at + 1))
      assert.include(yield* whyUnreadable(log), "changed or moved")
      yield* put(JSON.stringify("forged"))
      assert.include(yield* whyUnreadable(log), "it is not encrypted")
    }).pipe(database)
  )

  it.effect("refuses a session from which somebody has deleted a row", () =>
    Effect.gen(function* () {
      const { log, sql, whyUnreadable } = yield* stored
      yield* sql`DELETE FROM toolscope_ticks WHERE seq = 0`
      assert.strictEqual(yield* whyUnreadable(log), "tick 0 of session trip cannot be read: it is missing")
      assert.strictEqual((yield* Effect.flip(log.open("trip"))).reason._tag, "Unreadable")
    }).pipe(database)
  )

  it.effect("reads rows of an old key while that is given, and writes with the new one", () =>
    Effect.gen(function* () {
      const { open, whyUnreadable } = yield* stored
      const both = yield* open(second, first)
      const opened = yield* both.open("trip")
      assert.deepStrictEqual(opened.ticks, ["secret 1", "secret 2"])
      opened.append("secret 4")
      yield* opened.flush
      assert.match(String(yield* whyUnreadable(yield* open(second))), /tick 0 .* needs the key \w{8}; given: \w{8}$/)
      assert.match(String(yield* whyUnreadable(yield* open(first))), /tick 2 .* needs the key/)
    }).pipe(database)
  )

  it.effect("cannot be opened without a key", () =>
    Effect.gen(function* () {
      yield* stored
      assert.include((yield* Effect.flip(SqlLog.make())).message, "the log is encrypted: open it with its key")
    }).pipe(database)
  )

  it.effect("cannot be opened with a key that reads none of its rows", () =>
    Effect.gen(function* () {
      const { open } = yield* stored
      const { message } = yield* Effect.flip(open(second))
      assert.match(message, /needs the key \w{8}; given: \w{8}\. If another key wrote the log/)
    }).pipe(database)
  )

  it.effect("opens with its new key alone, even if many rows still use the old key", () =>
    Effect.gen(function* () {
      const { log, open } = yield* stored
      const old = yield* log.open("old")
      for (let i = 0; i < 20; i++) old.append(i)
      yield* old.flush
      yield* TestClock.adjust("1 day")
      const recent = yield* (yield* open(second, first)).open("recent")
      recent.append("a tick")
      yield* recent.flush
      assert.deepStrictEqual(yield* (yield* open(second)).read("recent"), ["a tick"])
    }).pipe(database)
  )

  it.effect("cannot continue a log that has plain rows", () =>
    Effect.gen(function* () {
      const opened = yield* (yield* SqlLog.make()).open("plain")
      opened.append("a tick")
      yield* opened.flush
      const { message } = yield* Effect.flip(SqlLog.make({ encryption: Encryption.make([first]) }))
      assert.include(message, "the log is not encrypted: open it without a key, or start a new log")
    }).pipe(database)
  )

  it.effect("may use a cipher that writes JSON", () =>
    Effect.gen(function* () {
      const encryption = {
        encode: (text: string) => JSON.stringify(btoa(text)),
        decode: (row: string) => atob(JSON.parse(row) as string)
      }
      const opened = yield* (yield* SqlLog.make({ encryption })).open("trip")
      opened.append("a tick")
      yield* opened.flush
      assert.deepStrictEqual(yield* (yield* SqlLog.make({ encryption })).read("trip"), ["a tick"])
    }).pipe(database)
  )

  it("accepts a key of 32 bytes, also as text, and refuses any other", () => {
    const text = first.toString("base64")
    const sealed = Encryption.make([first]).encode("secret", "here")
    for (const key of [text, Redacted.make(text), new Uint8Array(first)])
      assert.strictEqual(Encryption.make([key]).decode(sealed, "here"), "secret")
    assert.throws(() => Encryption.make(["password"]), "a key has 32 bytes, got 6")
  })
})
