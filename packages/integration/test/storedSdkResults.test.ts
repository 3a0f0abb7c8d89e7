/**
 * The result of a real SDK, which no schema encodes, survives a restart in an encrypted log.
 */
import { assert, it } from "@effect/vitest"
import { SqliteClient } from "@effect/sql-sqlite-node"
import { Contract, Fanout, Session, Tool } from "@toolscope/core"
import { Encryption, SqlLog } from "@toolscope/durable"
import { generateText } from "ai"
import { MockLanguageModelV4 } from "ai/test"
import * as Effect from "effect/Effect"
import { SqlClient } from "effect/sql"
import { randomBytes } from "node:crypto"

it.effect("a replay reads the result of generateText as the first run did", () =>
  Effect.gen(function* () {
    const model = new MockLanguageModelV4({
      doGenerate: {
        content: [{ type: "text", text: "a secret plan" }],
        finishReason: { unified: "stop", raw: "stop" },
        usage: {
          inputTokens: { total: 3, noCache: 3, cacheRead: 0, cacheWrite: 0 },
          outputTokens: { total: 4, text: 4, reasoning: 0 }
        },
        warnings: []
      }
    })
    const execute = () => generateText({ model, prompt: "Plan a trip" })
    const Draft = Tool.fromPromise("draft", { contract: Contract.readOnly, execute })
    const log = yield* SqlLog.make({ encryption: Encryption.make([randomBytes(32)]) })
    const read = ({ finalStep, steps, text, usage }: Awaited<ReturnType<typeof execute>>) =>
      [text, steps[0]?.text, finalStep.text, usage.outputTokens, finalStep.response.timestamp.getTime()] as const
    const job = Session.run(
      Effect.map(Fanout.call(Draft), (result) => read(result as Parameters<typeof read>[0])),
      { id: "trip", log }
    )
    const first = yield* job
    assert.deepStrictEqual([first[0], yield* job, model.doGenerateCalls.length], ["a secret plan", first, 1])
    const sql = yield* SqlClient.SqlClient
    assert.notInclude(JSON.stringify(yield* sql`SELECT * FROM toolscope_ticks`), "a secret plan")
  }).pipe(Effect.provide(SqliteClient.layer({ filename: ":memory:" })))
)
