/**
 * The gateway shows its host's model the output of a failed command, once.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Tool } from "@toolscope/core"
import { Shell } from "@toolscope/node"
import { Effect } from "effect"
import { connect, textOf } from "../../../mcp/test/gateway/host.ts"

const shell = Shell.tool("shell")
const failing = { command: "echo $((40 + 2)) failed; exit 1" }
const failure = Shell.CommandFailed

const tools = [
  shell,
  Tool.make("runner", { contract: Contract.readOnly, failure, handler: () => Shell.run(failing.command) }),
  Tool.composite("wrapper", { tools: [shell], failure, handler: () => Fanout.call(shell, failing) })
] as unknown as ReadonlyArray<Tool.Any>

describe.runIf(process.platform !== "win32").each([
  ["shell", failing],
  ["runner", {}],
  ["wrapper", {}]
])("the output of a failed command in %s", (name, params) => {
  it.live("stands in the text of a call, and in that of a plan", () =>
    Effect.gen(function* () {
      const { call, fanout } = yield* connect(tools)
      const results = [yield* call(name, params), yield* fanout({ call: name, params })]
      const counts = results.map((result) => textOf(result).split("42 failed").length - 1)
      assert.deepStrictEqual(counts, [1, 1], results.map(textOf).join("\n"))
    })
  )
})
