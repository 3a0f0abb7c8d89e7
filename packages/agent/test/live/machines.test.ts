/**
 * Two machines without a cluster, behind PgBouncer. The test lasts as long as a lease.
 */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { fork } from "node:child_process"
import { once } from "node:events"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { startInstance } from "../fixtures/instance.ts"
import { brief, until } from "./chats.ts"

it.live(
  "a chat leaves a machine only when that freezes, and the earlier holder starts no further call",
  () =>
    Effect.gen(function* () {
      const server = yield* Effect.acquireDisposable(Effect.promise(startPostgres))
      const url = (yield* Effect.promise(() => server.startPooler()))(server.newDatabase())
      const ledger: Array<string> = []
      const earlier = fork(new URL("../fixtures/instance.ts", import.meta.url), [url], {
        execArgv: ["--conditions=@toolscope/source"]
      })
      yield* Effect.addFinalizer(() => Effect.sync(() => earlier.kill("SIGKILL")))
      earlier.on("message", (tool: string) => ledger.push(`earlier ${tool}`))
      yield* Effect.promise(() => once(earlier, "message"))
      const chat = yield* startInstance(url, (tool) => Effect.sync(() => ledger.push(`later ${tool}`)))
      yield* Effect.sleep("2 seconds")
      assert.deepStrictEqual(ledger, ["earlier first"])

      earlier.kill("SIGSTOP")
      const events = yield* until(chat, "Ended")
      assert.strictEqual(brief(events).at(-1), "Ended Answered")
      earlier.kill("SIGCONT")
      earlier.send("continue")
      yield* Effect.promise(() => once(earlier, "exit"))
      assert.deepStrictEqual(ledger, ["earlier first", "later second"])
      assert.deepStrictEqual(yield* chat.history("c"), events)
    }),
  120_000
)
