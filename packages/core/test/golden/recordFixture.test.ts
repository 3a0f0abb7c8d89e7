import { assert, expect, it } from "@effect/vitest"
import { type Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { recordFixture } from "./recordFixture.ts"
import { type Fixture, replay } from "./storedLogs.ts"

it.effect(
  "records the ticks and the mail of a job as a fixture that replays, and never overwrites it",
  ({ onTestFinished }) =>
    Effect.gen(function* () {
      const folder = mkdtempSync(join(tmpdir(), "fixture-"))
      onTestFinished(() => rmSync(folder, { recursive: true }))
      const file = join(folder, "stored", "count.json")
      const mail = { question: "note", askedAt: 0, reply: { answer: "Hi" } }
      const job = Session.step("count", Effect.succeed(2), { success: Schema.Int })
      const program = (log: Log.Log) => Effect.andThen(Session.run(job, { id: "job", log }), log.post("other", mail))
      const record = recordFixture(file, "A job counts.", program)

      yield* record
      const { replayed, sessions }: Fixture = JSON.parse(readFileSync(file, "utf8"))
      assert.deepStrictEqual(sessions["other"], { ticks: [], mail: [mail] })
      expect(replayed).toMatchObject({
        sessions: { job: { runs: [{ report: { calls: [{ outcome: "Succeeded", value: 2 }] } }] } }
      })
      assert.deepStrictEqual(yield* replay(sessions), replayed)
      assert.isTrue(Exit.isFailure(yield* Effect.exit(record)))
    })
)
