/**
 * No server outlives the command that started it, not even one that ignores its closed input and SIGTERM. The launcher here starts such a server and
 * waits for it. A test that fails leaves the command waiting for an answer that never comes.
 */
import { assert, describe, it } from "@effect/vitest"
import { spawn } from "node:child_process"
import { fileURLToPath } from "node:url"
import { sample } from "../../../../scripts/vitest/effort.ts"
import { type Folder, folder } from "../command.ts"
import { command, isAlive, read, until } from "../hostOf.ts"

const fixture = fileURLToPath(new URL("../../../mcp/test/fixtures/server.ts", import.meta.url))

const configOf = (files: Folder, mode: string) =>
  files.write("mcp.json", {
    mcpServers: { s: { command: process.execPath, args: [fixture, mode, files.write("notes", "")] } }
  })

const pidsOf = (files: Folder) => [...read(files.path("notes")).matchAll(/^pid (\d+)$/gm)].map(([, pid]) => Number(pid))

const start = (args: ReadonlyArray<string>) => {
  const how = command([])
  const child = spawn(how.command, [...how.args.slice(0, -1), ...args], {
    env: how.env,
    stdio: ["pipe", "ignore", "ignore"]
  })
  const exit = new Promise((resolve) => {
    child.on("exit", (code, signal) => {
      resolve(code ?? signal)
    })
  })
  return { child, exit }
}

const greeting = { protocolVersion: "2025-06-18", capabilities: {}, clientInfo: { name: "host", version: "1" } }

const request = (method: string, params: object) =>
  `${JSON.stringify({ jsonrpc: "2.0", id: method, method, params })}\n`

describe("toolscope mcp ends in the middle of a call, and its servers with it", () => {
  for (const [when, code] of sample(
    [
      ["the host closes the connection", 0],
      ["SIGHUP", 129],
      ["SIGINT", 130],
      ["SIGQUIT", 131],
      ["SIGTERM", 143],
      ["SIGKILL", "SIGKILL"]
    ] as const,
    5
  )) {
    it(when, async () => {
      using files = folder()
      const { child, exit } = start(["mcp", "--mcp", configOf(files, "launcher")])
      const call = { name: "fanout", arguments: { plan: { call: "s__slow" }, drain: "1 hour" } }
      child.stdin.write(request("initialize", greeting) + request("tools/call", call))
      await until(() => read(files.path("notes")).includes("slow began"))
      const pids = pidsOf(files)
      assert.deepStrictEqual(pids.map(isAlive), [true, true])
      if (code === 0) child.stdin.end()
      else child.kill(when)
      assert.strictEqual(await exit, code)
      // a killed command cannot wait for its servers
      if (when === "SIGKILL") await until(() => !pids.some(isAlive))
      assert.deepStrictEqual(pids.filter(isAlive), [])
    })
  }
})

describe("a server that never becomes ready ends", () => {
  for (const [command, when] of [
    ["mcp", "the host closes the connection"],
    ["tools", "the terminal is closed"],
    ["run", "the terminal is closed"]
  ] as const) {
    it(`with toolscope ${command} when ${when}`, async () => {
      using files = folder()
      const plan = files.write("plan.json", { toolscope: 1, plan: { call: "s__text" } })
      const config = configOf(files, "silent")
      const { child, exit } = start([command, ...(command === "run" ? [plan] : []), "--mcp", config])
      // the gateway starts its servers when the host has greeted it
      if (command === "mcp") child.stdin.write(request("initialize", greeting))
      await until(() => pidsOf(files).length === 1)
      if (command === "mcp") child.stdin.end()
      else child.kill("SIGHUP")
      assert.strictEqual(await exit, command === "mcp" ? 0 : 129)
      assert.deepStrictEqual(pidsOf(files).filter(isAlive), [])
    })
  }
})

it("a server that has cleared its environment ends when the command is killed", async () => {
  using files = folder()
  const args = ["-i", process.execPath, fixture, "stubborn", files.write("notes", "")]
  const { child } = start(["mcp", "--mcp", files.write("mcp.json", { mcpServers: { s: { command: "env", args } } })])
  child.stdin.write(request("initialize", greeting) + request("tools/call", { name: "s__slow" }))
  await until(() => read(files.path("notes")).includes("slow began"))
  child.kill("SIGKILL")
  await until(() => !pidsOf(files).some(isAlive))
})
