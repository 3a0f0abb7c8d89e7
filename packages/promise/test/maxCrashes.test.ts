import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { noteCrash } from "../../core/test/job/crashes/noteCrash.ts"
import { openLog, runSession } from "../src/index.ts"
import { coreLog } from "../src/internal/durable/logOf.ts"

it("runSession gives up a job that has crashed too often, and continues it without the limit", async () => {
  await using log = await openLog()
  await Effect.runPromise(noteCrash(coreLog(log), "huge"))
  const options = { id: "huge", log, tools: [] }
  await expect(runSession(() => "read", { ...options, maxCrashes: 1 })).rejects.toMatchObject({
    reason: { _tag: "Diverged" },
    message: expect.stringContaining("crashed once")
  })
  await expect(runSession(() => "read", { ...options, maxCrashes: 0 })).rejects.toThrow(TypeError)
  expect(await runSession(() => "read", options)).toBe("read")
})
