import { assert, describe, it } from "@effect/vitest"
import { Fanout, Plan, Report } from "@toolscope/core"
import { Shell } from "@toolscope/node"
import * as Effect from "effect/Effect"
import { daemonized, stderrFile, Table, until } from "../processTable.ts"
import { reportOf as reportOfPlan } from "../support.ts"

type Tool = Shell.ShellTool<"shell">

const plain = Shell.tool("shell")
const run = (command: string, shell: Tool = plain) =>
  Effect.runPromise(Effect.catchTag(Fanout.call(shell, { command }), "CommandFailed", Effect.succeed))
const reportOf = async (command: string, shell: Tool) =>
  Report.toJson(await Effect.runPromise(reportOfPlan(Plan.call(shell, { command })))).calls[0]!

describe.runIf(process.platform !== "win32")("Shell", () => {
  it.each([
    ["both streams in order", `echo a; echo b >&2; echo c >${stderrFile}; echo d`, "a\nb\nc\nd\n", 0],
    ["an exit code", "echo no; exit 3", "no\n", 3],
    ["what came before kill 0", "echo last; kill 0", "last\n", 143],
    ["no input", "cat; echo $?", "0\n", 0],
    ["the last lines of a slow filter", "exec > >(sleep 0.3; cat); echo late", "late\n", 0],
    ["a long here-document", `wc -c <<'END' | tr -d " "\n${"x".repeat(299_999)}\nEND`, "300000\n", 0]
  ])("reports %s", async (_, command, output, exitCode) => {
    const result = await run(command)
    assert.deepStrictEqual([result.output, result.exitCode], [output, exitCode])
  })

  it("keeps both ends of a flood", async () => {
    const { output, truncated } = await run("echo first; yes | head -c 5000000; echo last")
    assert.isTrue(truncated && output.startsWith("first\n") && output.endsWith("last\n"))
    assert.closeTo(output.length, 500_000, 200)
  })

  it("ends leftovers with the call, or with the scope", async () => {
    const table = new Table()
    assert.isTrue((await run(`${table.sleep("plain")} &`)).endedOthers)
    const shell = Shell.open("shell")
    assert.lengthOf((await run(daemonized(table.idleNode("kept")), shell)).running!, 1)
    await until(() => table.list().join() === "kept")
    await shell.close()
    assert.isEmpty(table.list())
    assert.include((await reportOf("true", shell)).error!.message, "has been closed")
  })

  it("names a server, and ends an orphan that it starts later without the variable", async () => {
    const table = new Table()
    const shell = Shell.open("shell")
    const server = table.sleep("server")
    const { running } = await run(`${server} & (sleep 1; env -i ${table.sleep("later")} &) &`, shell)
    assert.include(
      running!.map(({ command }) => command),
      server
    )
    await until(() => table.list().join() === "later,server")
    await shell.close()
    assert.isEmpty(table.list())
  })

  it("is unknown after a timeout, with its output so far", async () => {
    const table = new Table()
    const call = await reportOf(`echo half; ${table.sleep("slow")}`, Shell.tool("shell", { timeout: "1 second" }))
    assert.deepStrictEqual([call.outcome, call.output, table.list()], ["Unknown", "half\n", []])
  })

  it("starts nothing without a folder", async () => {
    for (const cwd of ["/no/such/folder", () => undefined as never, () => Promise.reject(new Error("no user"))]) {
      const call = await reportOf("true", Shell.tool("shell", { cwd }))
      assert.deepStrictEqual([call.outcome, call.effects], ["Failed", []])
      assert.include(call.error!.message, "could not start")
    }
  })

  it("refuses a wrong option at once", () => {
    assert.throws(() => Shell.tool("shell", { cdw: "." } as never), /cdw/)
    for (const wrong of [
      { idle: "soon" },
      { totalTimeout: "soon" },
      { timeout: -5 },
      { approval: true },
      { approver: "boss" }
    ])
      assert.throws(() => Shell.open("shell", wrong as never), new RegExp(Object.keys(wrong)[0]!))
    Shell.tool("shell", { timeout: Infinity, totalTimeout: "1 hour", approval: () => true })
  })
})
