import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { CodeMode } from "@toolscope/code"
import { Log, Questions, Session } from "@toolscope/core"
import { Shell } from "@toolscope/node"
import { Effect } from "effect"
import { mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

it.runIf(process.platform !== "win32").each([
  ["allSettled", "exit 1", ["b", "c"]],
  ["allSettled", "touch denied", []],
  ["all", "touch denied", []],
  ["all", "exit 1", []],
  ["race", "touch a", ["a"]]
])("a program's Promise.%s starts the right commands behind `%s`", async (combinator, first, files) => {
  const cwd = mkdtempSync(join(tmpdir(), "shell-programs-"))
  const calls = [first, "touch b", "touch c"].map((command) => `tools.shell({ command: "${command}" })`)
  const code = `await Promise.${combinator}([${calls.join(", ")}])`
  const tools = [Shell.tool("shell", { cwd, approval: ({ command }) => command.includes("denied") })]
  await Agent.make("coder", { tools, code: CodeMode.tool })
    .run("Go")
    .pipe(
      Session.run({ id: "job", log: Log.memory() }),
      Effect.provide([
        ScriptedModel.layer([[{ call: "run_code", params: { code } }], "Done."]),
        Questions.answering(({ id }, { deny }) => Effect.delay(deny(id), 100))
      ]),
      Effect.runPromise
    )
  assert.deepStrictEqual(readdirSync(cwd), files)
  rmSync(cwd, { recursive: true })
})
