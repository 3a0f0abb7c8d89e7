/**
 * An agent on Claude pays several times as much without prompt caching, so every example that names Claude turns it on.
 */
import { assert, it } from "@effect/vitest"
import { Agent } from "@toolscope/agent"
import { createChats } from "@toolscope/ai-sdk/chat"
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { onTestFinished, vi } from "vitest"
import { bedrockResponse } from "../providers/apis/bedrock.ts"
import { claude } from "../providers/claude.ts"
import { run } from "../providers/endpoints.ts"
import { comments, pages, root, write } from "./programs.ts"

const claudeModel = /\("[\w./]*claude-[a-z]+-\d/
const option = 'providerOptions: { anthropic: { cacheControl: { type: "ephemeral" } } }'

const makesClaudeModel = (code: string): boolean => claudeModel.test(code.replaceAll(/^\s*\/\/.*$/gm, ""))

const programs = write(
  "caching",
  [...pages, ...comments].filter(({ code }) => makesClaudeModel(code))
)

it("the manual has programs on Claude", () => assert.isNotEmpty(programs))

it.each(programs)("the model of $name sends a cache mark", async ({ file }) => {
  const anthropicApi = claude({ requests: 1, inputTokens: 10 })
  const bodies: Array<string> = []
  vi.stubEnv("ANTHROPIC_API_KEY", "key")
  vi.stubEnv("AWS_BEARER_TOKEN_BEDROCK", "key")
  vi.stubGlobal("fetch", async (url: string, init: RequestInit) => {
    bodies.push(init.body as string)
    return url.includes("bedrock") ? bedrockResponse("Done.", 10) : anthropicApi.fetch(url, init)
  })
  onTestFinished(() => void vi.unstubAllEnvs().unstubAllGlobals())
  const { model } = await import(file)
  assert.strictEqual((await run(Agent.make("clerk", { tools: [] }).run("Hello"), model)).value, "Done.")
  assert.match(bodies[0]!, /"cache_control":\{"type":"ephemeral"|"cachePoint":\{"type":"default"/)
})

it("the option that the pages give to createChats sends a cache mark", async () => {
  const { bodies, model } = claude({ requests: 1, inputTokens: 10 })
  await using chats = await createChats({
    model,
    log: ":memory:",
    providerOptions: { anthropic: { cacheControl: { type: "ephemeral" } } }
  })
  await chats.send("7", "Hello", { owner: "ada", id: "first" })
  assert.deepStrictEqual(bodies[0].cache_control, { type: "ephemeral" })
})

// The errors in `internal` name a model only to show its type, so this leaves them out.
const texts = globSync(
  ["README.md", "docs/**/*.{md,ts}", "packages/*/*.md", "packages/examples/src/**/*.{md,ts,tsx}"],
  { cwd: root, exclude: ["**/node_modules"] }
).map((file) => ({ file, lines: readFileSync(join(root, file), "utf8").split("\n") }))

it("a sentence or a comment that suggests Claude gives the option too", () => {
  const unmarked = texts.flatMap(({ file, lines }) =>
    lines.flatMap((line, index) => {
      const passage = lines
        .slice(index, index + 4)
        .join(" ")
        .replaceAll(/\s+/g, " ")
      // a program may put further options beside the mark
      const isMarked = passage.includes(option.replace(/( \})+$/, ""))
      return claudeModel.test(line) && !isMarked ? [`${file}:${index + 1}`] : []
    })
  )
  assert.deepStrictEqual(unmarked, [])
})
