import { anthropic } from "@ai-sdk/anthropic"
import { toolscope } from "@toolscope/ai-sdk"
import { createChats } from "@toolscope/ai-sdk/chat"
import { tool } from "ai"
import { expect, it, onTestFinished, vi } from "vitest"
import * as z from "zod"
import { scriptedModel } from "../src/internal/chat/scriptedModel.ts"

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
  const tools = { crawl: taking(minutes), wait: anthropic.tools.wait_20261101() }
  await using scope = await toolscope(tools, { contracts: { crawl: "readOnly" }, ...options })
  const called = scope.tools.crawl.execute({}, { toolCallId: "c", messages: [], context: {} })
  expect(await Promise.resolve(called).catch((error: unknown) => Object(error).outcome)).toBe(end)
})

it("without the wait tool, a mark changes no timeout and causes no warning", async () => {
  const printed: Array<string> = []
  const spies = (["log", "warn", "error"] as const).map((name) =>
    vi.spyOn(console, name).mockImplementation((...all) => void printed.push(all.join(" ")))
  )
  onTestFinished(() => spies.forEach((spy) => spy.mockRestore()))
  await using scope = await toolscope({ crawl: taking(1) }, { contracts: { crawl: "readOnly" } })
  Reflect.apply(scope.stopped, scope, [{ steps: [] }])
  const called = scope.tools.crawl.execute({}, { toolCallId: "c", messages: [], context: {} })
  await expect(called).rejects.toThrow("no answer within 30000 ms")
  expect(printed.join()).not.toContain("runs async tools inline")
})

it.each([
  [{}, "output-error"],
  [{ wait: anthropic.tools.wait_20261101() }, "output-available"]
])("a chat gives a marked tool its hour only beside the wait tool (%#)", async (more, state) => {
  const model = scriptedModel({ script: [[{ call: "crawl" }], "Done.", "Done."] }, undefined) as never
  const tools = { crawl: taking(1), ...more }
  await using chats = await createChats({ model, tools, contracts: { crawl: "readOnly" }, log: ":memory:" })
  await chats.send("7", "Go", { owner: "ada", id: "m1" })
  const parts = (await chats.messages("7")).flatMap(({ parts }) => parts)
  expect(parts.find(({ type }) => type === "tool-crawl")).toMatchObject({ state })
})
