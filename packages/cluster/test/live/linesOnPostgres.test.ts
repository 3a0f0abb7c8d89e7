/** Two processes on one PostgreSQL share the limits of a Program, also after one of them is killed. A file of all starts and ends judges. */
import { assert, it } from "@effect/vitest"
import { Encryption } from "@toolscope/durable"
import { Effect, Layer } from "effect"
import { fork } from "node:child_process"
import { once } from "node:events"
import { appendFileSync, readFileSync } from "node:fs"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { Runner } from "../../src/index.ts"
import { postgresMessagesTable } from "../../src/internal/requests/tables.ts"
import { approve, awaitStatus, poll } from "./checkout.ts"
import { Export, exportsOn } from "./exports.ts"
import { newFile } from "./files.ts"
import { byArticle, makeSales } from "./sales.ts"

it.live(
  "no export begins out of turn",
  () =>
    Effect.gen(function* () {
      const server = yield* Effect.acquireRelease(Effect.promise(startPostgres), (one) =>
        Effect.promise(() => one[Symbol.asyncDispose]())
      )
      const [url, ledger] = [server.newDatabase(), yield* newFile]
      appendFileSync(ledger, "")
      const readLedger = () =>
        readFileSync(ledger, "utf8")
          .split("\n")
          .slice(0, -1)
          .map((line) => line.split(" "))
      const here = yield* Layer.build(exportsOn(url, ledger, "first"))
      const second = yield* Effect.acquireRelease(
        Effect.sync(() =>
          fork(new URL("exports.ts", import.meta.url), [url, ledger], { execArgv: ["--conditions=@toolscope/source"] })
        ),
        (child) => Effect.sync(() => child.kill("SIGKILL"))
      )
      yield* Effect.promise(() => once(second, "message"))
      yield* Effect.sleep("3 seconds")

      const numbers = Array.from({ length: 24 }, (_, i) => i)
      yield* Effect.forkScoped(
        poll(Effect.sync(readLedger), (lines) =>
          lines.some(([sign, , runner]) => sign === "+" && runner === "second")
        ).pipe(Effect.map(() => (second.kill("SIGKILL"), appendFileSync(ledger, "kill\n"))))
      )
      yield* Effect.provide(
        Effect.forEach(numbers, (number) => Export.start(`export-${number}`, number)),
        here
      )
      yield* Effect.provide(
        Effect.forEach(numbers, (number) => Export.runToEnd(`export-${number}`, number)),
        here
      )

      const [open, last] = [new Map<number, number>(), [-1, -1, -1]]
      for (const [sign, text] of readLedger()) {
        const [number, customer] = [Number(text), Number(text) % 3]
        if (sign === "-") open.delete(customer)
        if (sign !== "+") continue
        // an export that the kill has cut off begins again
        assert.oneOf(open.get(customer), [undefined, number], `export ${number} has begun beside its customer's last`)
        assert.isAtMost(open.set(customer, number).size, 2)
        assert.isAtLeast(number, last[customer]!)
        last[customer] = number
      }
      assert.deepStrictEqual(last, [21, 22, 23])
      assert.deepInclude(readLedger(), ["kill"])
    }),
  180_000
)

it.live("a start stores its input and its ticket together, and no request while its key is taken", () =>
  Effect.gen(function* () {
    const server = yield* Effect.acquireDisposable(Effect.promise(startPostgres))
    const url = server.newDatabase()
    const { live, Sale, sold } = makeSales(byArticle)
    const runner = Runner.postgres(url, { encryption: Encryption.make([Buffer.alloc(32, 7)]) })
    yield* Effect.gen(function* () {
      const begun = yield* Effect.forEach(["asks", "z", "y", "z"], (id) => Sale.start(id, "chair"))
      assert.deepStrictEqual(begun, [true, true, true, false])
      yield* awaitStatus(Sale, "asks", "AwaitsAnswer")
      const { items } = yield* Sale.list({ status: "Queued" })
      assert.sameMembers(
        items.map(({ id }) => id),
        ["z", "y"]
      )

      const transactionOfInput = "SELECT xmin FROM toolscope_mail WHERE session = 'y#toolscope-program'"
      const tickets = `SELECT count(*) FROM toolscope_mail WHERE session LIKE '%-line' AND xmin = (${transactionOfInput})`
      assert.strictEqual(server.query(url, tickets).trim(), "1")
      assert.strictEqual(
        server.query(url, `SELECT count(*) FROM ${postgresMessagesTable} WHERE entity_id = 'y'`).trim(),
        "0"
      )

      yield* Effect.andThen(approve("asks"), awaitStatus(Sale, "y", "Succeeded"))
      assert.deepStrictEqual(sold, ["asks", "z", "y"])
    }).pipe(Effect.provide(Layer.provideMerge(live, runner)))
  })
)

// PostgreSQL keeps the plan of a statement while the table grows, so a scan would slow down a whole burst
it.live(
  "a start scans no table, even while the log is small",
  () =>
    Effect.gen(function* () {
      const server = yield* Effect.acquireDisposable(Effect.promise(startPostgres))
      const url = server.newDatabase()
      const { live, Sale } = makeSales(byArticle)
      const startAll = (ids: ReadonlyArray<string>) =>
        Effect.provide(
          Effect.forEach(ids, (id) => Sale.start(id, "chair")),
          Layer.provideMerge(live, Runner.postgres(url)),
          { local: true }
        )
      // a connection reports its counts when it ends
      const countScans = Effect.andThen(
        poll(
          Effect.sync(() =>
            server.query(url, "SELECT numbackends FROM pg_stat_database WHERE datname = current_database()")
          ),
          (count) => Number(count) === 1
        ),
        Effect.sync(() =>
          Number(server.query(url, "SELECT seq_scan FROM pg_stat_user_tables WHERE relname = 'toolscope_mail'"))
        )
      )
      yield* startAll(["asks"])
      const scansBefore = yield* countScans
      yield* startAll(Array.from({ length: 300 }, (_, i) => `sale ${i}`))
      assert.isBelow((yield* countScans) - scansBefore, 20)
    }),
  120_000
)
