import { toolscope } from "@toolscope/ai-sdk"
import { tool } from "ai"
import { expect, it } from "vitest"
import * as z from "zod"

const taking = (minutes: number) =>
  tool({
    inputSchema: z.object({}),
    providerOptions: { anthropic: { async: true } },
    execute: () => new Promise((resolve) => setTimeout(resolve, minutes * 60_000, "done"))
  })

it.each([
  [59, {}, "done"],
  [61, {}, "Failed"],
  [2, { timeout: "1 minute" }, "Failed"],
  [61, { settings: { crawl: { timeout: "2 hours" } } }, "done"]
] as const)("an async tool that takes %i minutes under %j: %s", async (minutes, options, end) => {
  await using scope = await toolscope({ crawl: taking(minutes) }, { contracts: { crawl: "readOnly" }, ...options })
  const called = scope.tools.crawl.execute({}, { toolCallId: "c", messages: [], context: {} })
  expect(await Promise.resolve(called).catch((error: unknown) => Object(error).outcome)).toBe(end)
})
