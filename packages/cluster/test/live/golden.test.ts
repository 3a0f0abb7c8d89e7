/**
 * The server decodes a session's plan again for every request. In `golden/0e67a7d4/plan.sql`, that release has rounded the integer of this plan, and
 * waits for its approval.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { HttpServer } from "effect/http/HttpServer"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { Client, Runner, Server } from "../../src/index.ts"

const Show = Tool.make("show", {
  parameters: Schema.Struct({ id: Schema.Finite }),
  success: Schema.String,
  contract: Contract.readOnly,
  approval: "always",
  handler: ({ id }) => Effect.succeed(String(id))
})
const secret = "alice-0123456789"
const { tokens } = Server.readTokens(`alice=${secret}`)
const document = { toolscope: 1, plan: { call: "show", params: { id: 4100200300400500601n } } }

const withServer = <A, E>(file: string, use: Effect.Effect<A, E, Client.Client>) =>
  Effect.flatMap(HttpServer, ({ address }) =>
    Effect.provide(use, Client.layer(`http://127.0.0.1:${(address as { readonly port: number }).port}`, secret))
  ).pipe(Effect.provide(Layer.provide(Server.layer({ tools: [Show], tokens, port: 0 }), Runner.sqlite(file))))

it.live("a session of 0e67a7d4 continues with its plan, which a new session refuses", () =>
  Effect.gen(function* () {
    const folder = mkdtempSync(join(tmpdir(), "toolscope-"))
    yield* Effect.addFinalizer(() => Effect.sync(() => rmSync(folder, { recursive: true })))
    const database = new DatabaseSync(join(folder, "log.db"))
    database.exec(readFileSync(new URL("../golden/0e67a7d4/plan.sql", import.meta.url), "utf8"))
    database.close()
    const both = Effect.gen(function* () {
      const { sessions } = yield* Client.Client
      const payload = { answers: { "alice.old.1/?approval": true }, deny: [], ...Client.documentOf(document) }
      yield* sessions.reply({ params: { id: "old" }, payload })
      const lines = yield* Stream.runCollect(Client.run("old", { document }))
      assert.nestedPropertyVal(lines.at(-1), "end.report.value", "4100200300400500700")
      assert.strictEqual((yield* Effect.flip(Stream.runDrain(Client.run("new", { document }))))._tag, "Refused")
    })
    yield* withServer(join(folder, "log.db"), both)
  })
)
