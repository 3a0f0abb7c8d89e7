/**
 * Values that a configuration asks from a person (`${input:ID}`): requested on a terminal, and refused elsewhere.
 */
import { assert, describe, it } from "@effect/vitest"
import { fileURLToPath } from "node:url"
import { atTerminal, type Folder, folder, hasTerminal, toolscope } from "../command.ts"
import { read } from "../hostOf.ts"

const server = fileURLToPath(new URL("../../../mcp/test/fixtures/field.ts", import.meta.url))

const place = (files: Folder) => {
  const inputs = [
    { type: "pickString", id: "region", description: "Which region?", options: ["north", "south"] },
    { type: "promptString", id: "key", description: "Your key", password: true }
  ]
  const env = { REGION: "${input:region} ${input:key}" }
  const local = { command: process.execPath, args: [server, "plain"], env }
  return [
    "run",
    files.write("plan.json", { toolscope: 1, plan: { call: "local__show" } }),
    "--mcp",
    files.write("mcp.json", { inputs, mcpServers: { local } }),
    "--journal",
    files.path("journal")
  ]
}

/** Types each text when its question has appeared. */
const typing = (...steps: ReadonlyArray<readonly [question: string, keys: string]>) => {
  const left = [...steps]
  let from = 0
  return (text: string, type: (keys: string) => void) => {
    if (left.length === 0 || !text.includes(left[0]![0], from)) return
    from = text.length
    type(left.shift()![1])
  }
}

describe("a configuration that wants a value from a person", () => {
  it("asks for it on a terminal, and does not show a password", async ({ skip }) => {
    skip(!hasTerminal(), "no terminal was tried: that needs `script` of util-linux")
    using files = folder()
    const region = "Which region? (north, south): "
    const done = await atTerminal(
      place(files),
      typing([region, "west\r"], [region, "south\r"], ["Your key: ", "sesame-opens\r"])
    )
    assert.strictEqual(done.code, 0, done.text)
    assert.include(done.text, "west")
    assert.notInclude(done.text, "sesame-opens")
    assert.include(done.text, "south [redacted env.REGION]")
  })

  it("starts nothing if the person stops with Ctrl-C, or does not answer (Ctrl-D)", async ({ skip }) => {
    skip(!hasTerminal(), "no terminal was tried: that needs `script` of util-linux")
    using files = folder()
    const args = place(files)
    const stopped = await atTerminal(args, typing(["Which region?", "\u0003"]))
    assert.strictEqual(stopped.code, 130, stopped.text)
    const silent = await atTerminal(args, typing(["Which region?", "\u0004"]))
    assert.strictEqual(silent.code, 2, silent.text)
    assert.include(silent.text, 'only a person at a terminal can give "region"')
    assert.notInclude(read(files.path("journal")), "attempt.started")
  })

  it("is refused without a terminal", async () => {
    using files = folder()
    const done = await toolscope(place(files))
    assert.strictEqual(done.code, 2)
    assert.include(
      done.stderr,
      '/mcpServers/local/env/REGION: only a person at a terminal can give "region": write an environment variable instead, such as ${env:NAME}'
    )
  })
})
