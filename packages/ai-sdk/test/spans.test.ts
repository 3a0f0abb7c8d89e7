import { assert, it } from "@effect/vitest"
import { toolscope } from "@toolscope/ai-sdk"
import { tool } from "ai"
import { AsyncLocalStorage } from "node:async_hooks"
import * as z from "zod"

it("runs each call of a turn in the context of its own execute", async () => {
  const span = new AsyncLocalStorage<string>()
  await using ts = await toolscope({ whose: tool({ inputSchema: z.object({}), execute: () => span.getStore() }) })
  const turn = { messages: [], context: {} }
  const ids = ["a", "b", "c"]
  const calls = ids.map(async (toolCallId) =>
    span.run(toolCallId, () => ts.tools.whose.execute({}, { ...turn, toolCallId }))
  )
  assert.deepStrictEqual(await Promise.all(calls), ids)
})
