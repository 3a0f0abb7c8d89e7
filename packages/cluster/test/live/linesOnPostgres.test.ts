/** Two processes on one PostgreSQL share the limits of a Program, also after one of them is killed. A file of all starts and ends judges. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { fork } from "node:child_process"
import { once } from "node:events"
import { appendFileSync, readFileSync } from "node:fs"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { poll } from "./checkout.ts"
import { Export, exportsOn } from "./exports.ts"
import { newFile } from "./files.ts"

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
