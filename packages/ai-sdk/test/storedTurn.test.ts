/** The cost and the order of a turn that a named conversation stores. */
import { assert, it, vi } from "@effect/vitest"
import { Log } from "@toolscope/core"
import { openLog } from "@toolscope/promise"
import { tool } from "ai"
import { Effect } from "effect"
import * as z from "zod"
import { coreLog } from "../../promise/src/internal/durable/logOf.ts"
import { toolscope } from "../src/index.ts"
import { modelOf, said, stream } from "./support.ts"

const request = async (writes: number) => {
  await using log = await openLog()
  const core = coreLog(log) as { open: Log.Log["open"] }
  const { open } = core
  const seen = { appended: 0, stored: 0, flushes: 0, mail: 0 }
  vi.spyOn(core, "open").mockImplementation((id) =>
    Effect.map(open(id), (opened) => ({
      ...opened,
      append: (tick) => (seen.appended++, opened.append(tick)),
      mail: Effect.suspend(() => (seen.mail++, opened.mail)),
      flush: Effect.suspend(() => {
        const { appended, stored } = seen
        if (appended > stored) seen.flushes++
        return Effect.delay(
          Effect.sync(() => void (seen.stored = appended)),
          20
        )
      })
    }))
  )
  const mail = tool({ inputSchema: z.object({ to: z.number() }), execute: () => "sent" })
  const { tools } = await toolscope({ mail }, { contracts: { mail: "irreversible" }, conversation: "chat", log })
  await stream({
    model: modelOf(Array.from({ length: writes }, (_, to) => said(`c${to}`, "mail", { to }))).model,
    tools
  })
  return { ...seen }
}

it.each([1, 3])("a request ends only when the ends of its %i writes are stored", async (writes) => {
  const { appended, stored } = await request(writes)
  assert.isAbove(appended, 0)
  assert.strictEqual(stored, appended)
})

it("a write waits for the log before it starts and after it ends, and nobody reads its empty mailbox", async () => {
  assert.include(await request(1), { flushes: 2, mail: 0 })
})
