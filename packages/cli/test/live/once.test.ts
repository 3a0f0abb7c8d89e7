/**
 * A module whose tool has `once`. Its receipt names the process that has paid.
 */
import { assert, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { fixture, folder, toolscope } from "../command.ts"
import { command, hostOf, textOf } from "../hostOf.ts"

const tools = ["--tools", fixture("once.ts")]
const params = { order: "7" }

it("run refuses the call without a lasting log, and otherwise marks a shared result in its report and traces", async () => {
  using files = folder()
  const run = (call: string, ...more: ReadonlyArray<string>) => {
    const plan = files.write("plan.json", { toolscope: 1, plan: { call, ...(call === "pay" && { params }) } })
    return toolscope(["run", plan, ...tools, ...more], { env: { XDG_STATE_HOME: files.path("state") } })
  }
  assert.strictEqual((await run("look")).code, 0)
  assert.include((await run("pay")).stderr, '"pay" has once, and needs a log: add --log FILE')
  const log = ["--log", files.path("log.db")]
  const first = await run("pay", ...log, "--session", "a")
  const second = await run("pay", ...log, "--session", "b", "--trace", files.path("trace.html"))
  assert.notInclude(first.stdout, "shared")
  assert.include(second.stdout, /paid by \d+/.exec(first.stdout)![0])
  assert.include(second.stdout, "shared: the result of an earlier call")
  assert.match(readFileSync(files.path("trace.html"), "utf8"), />Shared</)
  assert.include((await toolscope(["sessions", "show", "b", ...log])).stdout, "shared: the result")
  assert.match((await toolscope(["tools", ...tools])).stdout, /once +for each order/)
})

it("mcp does not start without --log, and two gateways with one log pay once", async () => {
  using files = folder()
  const said = { pay: { identity: ["order"], once: true } }
  const config = files.write("mcp.json", { mcpServers: { bank: { command: "none", toolscope: { tools: said } } } })
  for (const source of [tools, ["--mcp", config]])
    assert.include((await toolscope(["mcp", ...source])).stderr, '"pay" has once, and needs a log: add --log FILE')
  const how = command([...tools, "--log", files.path("log.db")])
  await using first = await hostOf(how)
  await using second = await hostOf(how)
  const texts = (await Promise.all([first.call("pay", params), second.call("pay", params)])).map(textOf)
  const [receipt, shared] = texts.toSorted()
  assert.match(receipt!, /^paid by \d+$/)
  assert.include(shared, `${receipt}\npay: This was done before`)
})
