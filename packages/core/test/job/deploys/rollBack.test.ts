/** A job gets format 5 only if a reader of format 4 would misread it. */
import { assert, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Session, SessionError, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { readFormat } from "../../../src/internal/log/format.ts"
import { makeBank, makeRunner } from "../waits/bank.ts"

const readFormatOfJob = (log: Log.Log) => Effect.map(log.read("job"), (ticks) => Math.max(...ticks.map(readFormat)))

const read = (value: unknown) =>
  Fanout.call(Tool.make("read", { contract: Contract.readOnly, handler: () => Effect.succeed(value) }))

const commit = (value: unknown) => {
  const handler = () => Effect.asVoid(Commit.run(Effect.succeed(value)))
  return Fanout.call(Tool.make("write", { contract: Contract.request({ commit: "marked" }), handler }))
}

const part = (value: unknown) =>
  Effect.scoped(
    Effect.flatMap(Session.make(), (session) => session.once(Effect.succeed(value), { success: Schema.Unknown }))
  )

const Pay = Tool.make("pay", { contract: Contract.request(), approval: "always", handler: () => Effect.void })

const cases: Record<string, readonly [job: Effect.Effect<unknown, unknown>, format: number]> = {
  "plain results": [Effect.all([read({ name: "Ada", nickname: undefined }), commit(1), part("text")]), 2],
  "a date with a schema": [Session.step("today", Effect.succeed(new Date(0)), { success: Schema.Date }), 2],
  "a date in a result": [read({ expires: new Date(0) }), 5],
  "a set in a commit": [commit(new Set([1])), 5],
  "a bigint in a part": [part(1n), 5],
  "an open question": [Fanout.call(Pay), 2],
  "a timeout around a question": [Effect.timeout(Fanout.call(Pay), "1 hour"), 5],
  "a patch": [Session.patched("insure"), 5]
}

for (const [name, [job, format]] of Object.entries(cases))
  it.effect(`a job with ${name} has format ${format}`, () =>
    Effect.gen(function* () {
      const log = Log.memory()
      yield* Effect.catchIf(
        Session.run(job, { id: "job", log }),
        (error) => error instanceof SessionError.Suspended,
        () => Effect.void
      )
      assert.strictEqual(yield* readFormatOfJob(log), format)
    })
  )

for (const hasGate of [false, true])
  it.effect(`a job that waits for a write has format 5 (gate: ${hasGate})`, () =>
    Effect.gen(function* () {
      const { log, run } = makeRunner()
      assert.strictEqual(yield* run(makeBank(["loses"], { hasGate }).checkout), "operator")
      assert.strictEqual(yield* readFormatOfJob(log), 5)
    })
  )
