/**
 * Questions of MCP servers on a real terminal.
 */
import { assert, describe, it } from "@effect/vitest"
import { fileURLToPath } from "node:url"
import { atTerminal, folder, hasTerminal, typing } from "../command.ts"

const server = fileURLToPath(new URL("../../../mcp/test/fixtures/newest.ts", import.meta.url))

describe("an MCP tool without a contract asks its question on the terminal", () => {
  for (const [when, keys, heard] of [
    ["answers", '{"room":7}\r', 'accept: {"room":7}'],
    ["does not answer (Ctrl-D)", "\u0004", "decline: {}"]
  ] as const) {
    it(`and continues when the person ${when}`, async ({ skip }) => {
      skip(!hasTerminal(), "no terminal was tried: that needs `script` of util-linux")
      using files = folder()
      const args = [server, "plain", files.write("notes", "")]
      const config = files.write("mcp.json", { mcpServers: { s: { command: process.execPath, args } } })
      const plan = files.write("plan.json", { toolscope: 1, plan: { call: "s__asks" } })
      const done = await atTerminal(["run", plan, "--mcp", config], typing(["Which room?", keys]))
      assert.strictEqual(done.code, 0, done.text)
      assert.include(done.text, heard)
    })
  }
})
