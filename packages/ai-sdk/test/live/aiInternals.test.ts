/**
 * A version of the AI SDK that lacks a name in `ai/internal`.
 */
import { assert, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import { createRequire } from "node:module"

it("names the missing function and the version that the tests use", () => {
  const program = `
    import { registerHooks } from "node:module"
    const empty = { url: "data:text/javascript,", shortCircuit: true }
    registerHooks({ resolve: (name, context, next) => (name === "ai/internal" ? empty : next(name, context)) })
    await import("@toolscope/ai-sdk/chat")`
  const args = ["--conditions=@toolscope/source", "--input-type=module", "-e", program]
  const { stderr } = spawnSync(process.execPath, args, { cwd: import.meta.dirname, encoding: "utf8" })
  const { version } = createRequire(import.meta.url)("ai/package.json") as { readonly version: string }
  assert.include(
    stderr,
    `has no addLanguageModelUsage in ai/internal, which createChats() needs. It is tested with ai@${version}:`
  )
})
