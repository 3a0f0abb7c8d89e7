/**
 * The claims of `once` in an SQL log. `golden/claims/1.json` holds version 1 of their format, and never changes.
 */
import { assert, describe, expect, it, vi } from "@effect/vitest"
import { Contract, Fanout, Inbox, type Log, Plan, Refusal, Session, Tool } from "@toolscope/core"
import { Effect, Schema } from "effect"
import { mkdtempSync, readFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { Encryption, SqliteLog, type SqlLog } from "../src/index.ts"
import { withSeededIds } from "../../core/test/seeded.ts"

const newFile = () => join(mkdtempSync(join(tmpdir(), "toolscope-once-")), "log.db")

const makeBank = (more: Partial<Contract.Acting> = {}) => {
  const requests: Array<unknown> = []
  const Pay = Tool.fromPromise("pay", {
    parameters: Schema.Struct({ order: Schema.Json, tenant: Schema.optionalKey(Schema.String) }),
    contract: Contract.once(more.identity ?? ["order"], more),
    execute: async ({ order }) => {
      requests.push(order)
      if (order === "declined") throw new Refusal("declined")
      if (order === "lost") throw Object.assign(new Error("Bad gateway"), { status: 502 })
      return `receipt ${requests.length}`
    }
  })
  const pay = (log: Log.Log, id: string, order: Schema.Json, tenant?: string) =>
    Session.run(Fanout.run(Plan.call(Pay, { order, ...(tenant && { tenant }) })), { id, log, owner: "ada" }).pipe(
      Effect.catch((error) => Effect.succeed(error.message))
    )
  return { Pay, pay, requests }
}

const readClaims = (file: string) => {
  using database = new DatabaseSync(file)
  return database
    .prepare("SELECT session, question, body FROM toolscope_mail WHERE session LIKE '%-once' ORDER BY 1, 2")
    .all()
}

describe("a deleted session", () => {
  it.live.each([
    ["paid", /has already happened/, 1],
    ["lost", /may already have happened/, 1],
    ["declined", /declined/, 2]
  ] as const)("leaves the outcome of its claim, and no receipt: %s", ([order, told, requested]) =>
    Effect.gen(function* () {
      const [{ pay, requests }, file] = [makeBank(), newFile()]
      const log = yield* SqliteLog.make(file)
      // the new session even has the id and the salt of the deleted one
      const job = withSeededIds("fixed")(pay(log, "a", order))
      yield* job
      yield* log.remove("a")
      assert.match(String(yield* job), told)
      assert.lengthOf(requests, requested)
      assert.notMatch(JSON.stringify(readClaims(file)), /receipt|ada|paid|lost|declined/)
    })
  )

  it.live("without once is not read", () =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(newFile())
      const Mail = Tool.make("mail", { contract: Contract.irreversible, handler: () => Effect.void })
      yield* Session.run(Fanout.call(Mail), { id: "mail", log })
      yield* makeBank().pay(log, "pay", 7)
      using parsed = vi.spyOn(JSON, "parse")
      const readsTicks = (id: string) =>
        Effect.map(log.remove(id), () => parsed.mock.calls.some(([text]) => text.includes('"parts"')))
      assert.deepStrictEqual([yield* readsTicks("mail"), yield* readsTicks("pay")], [false, true])
    })
  )
})

describe("in an encrypted log", () => {
  const [old, current] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)]
  const withKeys = <A, E>(
    file: string,
    keys: [Buffer, ...Array<Buffer>],
    use: (log: SqlLog.SqlLog) => Effect.Effect<A, E>
  ) => Effect.scoped(Effect.flatMap(SqliteLog.make(file, { encryption: Encryption.make(keys) }), use))

  it.live("a claim shows nothing, and survives the retirement of its key", () =>
    Effect.gen(function* () {
      const [{ pay, requests }, file] = [makeBank(), newFile()]
      yield* withKeys(file, [old], (log) => Effect.all([pay(log, "job-a", 7), pay(log, "job-b", "declined")]))
      assert.notMatch(JSON.stringify(readClaims(file)), /7dbc3c91|job-a/)
      yield* withKeys(file, [current, old], (log) => Effect.all([log.remove("job-a"), log.remove("job-b")]))
      const [told] = yield* withKeys(file, [current], (log) =>
        Effect.all([pay(log, "c", 7), pay(log, "d", "declined")])
      )
      assert.match(String(told), /has already happened/)
      assert.deepStrictEqual(requests, [7, "declined", "declined"])
    })
  )

  it.live("nothing is paid while the secret of the claims cannot be read", () =>
    Effect.gen(function* () {
      const [{ pay, requests }, file] = [makeBank(), newFile()]
      yield* withKeys(file, [old], (log) => Effect.andThen(pay(log, "a", 7), log.remove("a")))
      assert.match(String(yield* withKeys(file, [current], (log) => pay(log, "b", 7))), /Unreadable/)
      assert.deepStrictEqual(requests, [7])
    })
  )
})

describe("the format of claims", () => {
  const golden = join(import.meta.dirname, "golden/claims/1.json")
  const orders = [1042, "lost", "declined", "refunded", { b: [1], a: "ü" }]

  it.effect("is what this version writes, under the same names", () =>
    Effect.gen(function* () {
      const [{ Pay, pay }, file] = [makeBank({ compensate: () => Effect.void }), newFile()]
      const log = yield* SqliteLog.make(file)
      for (const [i, order] of orders.entries()) yield* pay(log, `job-${i}`, order)
      yield* makeBank({ identity: ["tenant", "order"] }).pay(log, "job-5", 1042, "acme")
      yield* makeBank({ identity: ({ order }, owner) => `${owner}/${order}` }).pay(log, "job-6", 1042)
      yield* Session.run(Fanout.atomic(Fanout.run(Plan.atomic(Plan.call(Pay, { order: "scoped" })))), {
        id: "job-7",
        log
      })
      yield* Inbox.release(log, "pay", { order: "refunded" }, { by: "Ada", note: "refund 9" })
      for (const { id } of yield* log.sessions) yield* log.remove(id)
      const rows = readClaims(file).map(({ body, session }) => ({ session, mail: JSON.parse(String(body)) }))
      yield* Effect.promise(() => expect(`${JSON.stringify(rows, null, 2)}\n`).toMatchFileSnapshot(golden))
    }).pipe(withSeededIds("claims"))
  )

  it.live("of version 1 still blocks what it blocked", () =>
    Effect.gen(function* () {
      const [{ pay, requests }, log] = [makeBank(), yield* SqliteLog.make(newFile())]
      for (const { mail, session } of JSON.parse(readFileSync(golden, "utf8"))) yield* log.post(session, mail)
      for (const [i, order] of [...orders, "1042", "01042", "scoped"].entries()) yield* pay(log, `new-${i}`, order)
      assert.deepStrictEqual(requests, ["declined", "refunded", "01042"])
    })
  )

  it.live("of a later version blocks its identity", () =>
    Effect.gen(function* () {
      const [{ pay, requests }, log] = [makeBank(), yield* SqliteLog.make(newFile())]
      const reply = { answer: { version: 2, release: { at: 0 } } }
      yield* log.post("7dbc3c914c4c868736cce5b9463762f8#toolscope-once", { question: "claim 0", askedAt: 0, reply })
      assert.match(String(yield* pay(log, "a", 7)), /Unreadable/)
      assert.deepStrictEqual(requests, [])
    })
  )
})
