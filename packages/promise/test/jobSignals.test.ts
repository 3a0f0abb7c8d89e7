/** A job of `runSession` waits for signals. */
import { assert, expect, it } from "@effect/vitest"
import { z } from "zod"
import { jobSignal, openLog, runSession, type SessionContext } from "../src/index.ts"

const shipped = jobSignal("shipped", z.object({ at: z.iso.datetime().transform((text) => new Date(text)) }))
const at = "2027-01-01T00:00:00.000Z"

it("suspends until its signal comes, and gets the output of its schema in each replay", async () => {
  await using log = await openLog()
  const run = () =>
    runSession(({ awaitSignal }: SessionContext) => awaitSignal(shipped), { id: "order", log, tools: [] })
  await expect(run()).rejects.toMatchObject({ name: "SuspendedError", questions: [], signals: ["shipped"] })
  await expect(shipped.send(log, "order", { at: "soon" }, { id: "1" })).rejects.toMatchObject({
    reason: { _tag: "MalformedSignal", issues: [{ pointer: "/at" }] }
  })
  assert.isTrue(await shipped.send(log, "order", { at }, { id: "1" }))
  assert.deepStrictEqual([await run(), await run()], [{ at: new Date(at) }, { at: new Date(at) }])
  assert.isFalse(await shipped.send(log, "order", { at }, { id: "1" }))
  await expect(shipped.send(log, "order", { at }, { id: "2" })).rejects.toMatchObject({ reason: { _tag: "JobEnded" } })
})

it("gives up after its timeout", async () => {
  await using log = await openLog()
  const job = async ({ awaitSignal }: SessionContext) => (await awaitSignal(shipped, { timeout: 200 })) ?? "late"
  await expect(runSession(job, { id: "order", log, tools: [] })).rejects.toMatchObject({ wakeAt: expect.any(Number) })
  await new Promise((resolve) => setTimeout(resolve, 300))
  assert.strictEqual(await runSession(job, { id: "order", log, tools: [] }), "late")
})

it("refuses a wait inside a step, which a replay would skip", async () => {
  await using log = await openLog()
  const job = ({ awaitSignal, step }: SessionContext) => step("wait", () => awaitSignal(shipped))
  await expect(runSession(job, { id: "order", log, tools: [] })).rejects.toThrow("cannot be called inside a step")
})
