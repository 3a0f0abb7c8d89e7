/**
 * A bug in a handler shows its file and line to the developer, and never in a report.
 */
import { assert, describe, it } from "@effect/vitest"
import { fixture, folder, toolscope } from "../command.ts"
import { command, hostOf } from "../hostOf.ts"

const run = (tools: ReadonlyArray<string>, ...args: ReadonlyArray<string>) =>
  toolscope(["run", "-", "--tools", fixture("buggy.ts"), ...args], {
    stdin: JSON.stringify({ toolscope: 1, plan: { all: tools.map((call) => ({ id: call, settled: { call } })) } })
  })

const bugsIn = (stderr: string) =>
  [...stderr.matchAll(/\((\w+)\) threw at .*?(\w+\.ts:\d+):\d+: (\w+)/g)].map((match) => match.slice(1).join(" "))

describe("toolscope run", () => {
  it("names the place of each bug, but not of an ordinary failure", async () => {
    const { stderr, stdout } = await run(["dies", "rejects", "fails"])
    assert.deepStrictEqual(bugsIn(stderr), ["dies buggy.ts:9 TypeError", "rejects buggy.ts:10 TypeError"])
    assert.notMatch(stdout, /Rejected: rejected|Defect: the handler died/)
  })

  it("finds a bug in a child run, keeps it out of the JSON, and invents no place for a stored error", async () => {
    using dir = folder()
    const stored = ["--json", "--log", dir.path("log.db"), "--session", "s"]
    const first = await run(["calls"], ...stored)
    assert.deepStrictEqual(bugsIn(first.stderr), ["dies buggy.ts:9 TypeError"])
    assert.notInclude(first.stdout, "buggy.ts")
    assert.notInclude((await run(["calls"], ...stored)).stderr, "threw at")
  })
})

it("toolscope mcp names the place of a bug on standard error, and not to the host", async () => {
  const host = await hostOf(command(["--tools", fixture("buggy.ts")]))
  const result = await host.call("dies").finally(() => host[Symbol.asyncDispose]())
  assert.notInclude(JSON.stringify(result), "buggy.ts")
  assert.deepStrictEqual(bugsIn(host.stderr()), ["dies buggy.ts:9 TypeError"])
})
