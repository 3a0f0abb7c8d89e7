/**
 * The words of a result are a stored format: a job that has passed them to a call continues in every later release.
 * If this fails after a rewording, give the new words a version (see `rules.ts` of the agent).
 */
import { assert, describe, it } from "@effect/vitest"
import { Inbox, type Log, Session } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { copyFileSync, mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { recordedVersions, recordOf } from "../../src/checkout.ts"
import { ledger } from "../stored/tools.ts"
import { chats, desk, jobs } from "../stored/transcripts.ts"

const withTranscripts = recordedVersions().filter((version) => !/^0\.[1-4]\./.test(version))

const open = (version: string) =>
  Effect.suspend(() => {
    const copy = join(mkdtempSync(join(tmpdir(), "toolscope-transcripts-")), "log.db")
    copyFileSync(join(recordOf(version), "stored/transcripts.db"), copy)
    ledger.length = 0
    return SqliteLog.make(copy)
  })

/** Approves all that a job asks, and returns the ledger of the calls that were shown. */
const approve = Effect.fnUntraced(function* (log: Log.Log, id: string) {
  const questions = yield* Session.questions(log, id)
  for (const question of questions) yield* Session.answer(log, id, question.id, true)
  return questions.map(({ params, tool }) => (tool === "letter" ? `letter ${Object(params).text}` : tool))
})

describe.each(withTranscripts)("the transcripts of %s", (version) => {
  it.live("continue, send the letter that was approved, and repeat no call", () =>
    Effect.gen(function* () {
      const log = yield* open(version)
      for (const [id, job] of Object.entries(jobs)) {
        const approved = yield* approve(log, id)
        assert.isNotEmpty(approved, id)
        for (const expected of [approved, []]) {
          const end = yield* Effect.match(Session.run(job(""), { id, log }), { onFailure: String, onSuccess: () => "" })
          assert.strictEqual(end, "", id)
          assert.sameMembers(ledger.splice(0), expected, id)
        }
      }
      assert.isEmpty((yield* Inbox.list(log, { tool: "wire" })).items)
    })
  )

  it.live("diverge under a changed program, and continue after its rollback", () =>
    Effect.gen(function* () {
      const log = yield* open(version)
      for (const id of ["read", "missing", "press-again", "code-invalid"]) {
        const approved = yield* approve(log, id)
        const error = yield* Effect.flip(Session.run(jobs[id]!("Dear customer, "), { id, log }))
        assert.propertyVal(error, "_tag", "Diverged", id)
        assert.isEmpty(ledger, id)
        yield* Session.run(jobs[id]!(""), { id, log })
        assert.deepStrictEqual(ledger.splice(0), approved, id)
      }
    })
  )

  it.live.each(Object.entries(chats))("continue the program of a chat's %s", ([id, inBackground]) =>
    Effect.gen(function* () {
      const chat = yield* desk(yield* open(version), inBackground)
      const history = yield* chat.history(id)
      const { params, question } = history.find((event) => event._tag === "Asked")!
      yield* chat.answer(id, question, true)
      const after = history.at(-1)!.cursor
      yield* Stream.runDrain(Stream.takeUntil(chat.events(id, { after }), ({ _tag }) => _tag === "Ended"))
      assert.deepStrictEqual(ledger, [`letter ${Object(params).text}`])
    })
  )
})
