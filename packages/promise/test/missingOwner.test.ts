/**
 * An `owner` that is named but undefined must not pass for the application, which may run any job.
 */
import { assert, expect, it } from "@effect/vitest"
import { Log, Session } from "@toolscope/core"
import { call, contract, openLog, run, runSession, tool } from "@toolscope/promise"
import * as Effect from "effect/Effect"

const visitor = { owner: undefined } as unknown as { owner: string }
const advice = "leave the key out"

it.effect("Session.run and Session.resumable refuse it", () =>
  Effect.gen(function* () {
    const plain = Session.run(Effect.void, { id: "a", log: Log.memory(), ...visitor })
    assert.include(String(yield* Effect.exit(plain)), advice)
    const resumable = Effect.provide(Session.resumable(Effect.void, "a", visitor), Log.layerMemory)
    assert.include(String(yield* Effect.exit(resumable)), advice)
  })
)

it("run and runSession refuse it", async () => {
  const session = { id: "a", log: await openLog() }
  const plan = call(tool({ name: "look", contract: contract.readOnly, execute: () => Promise.resolve(1) }))
  await expect(run(plan, { session, ...visitor })).rejects.toThrow(advice)
  await expect(runSession(() => Promise.resolve(1), { ...session, tools: [], ...visitor })).rejects.toThrow(advice)
})
