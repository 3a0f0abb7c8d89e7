import { assert, describe, it, vi } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Inbox, Log, Plan, Session, Tool } from "@toolscope/core"
import { Shell } from "@toolscope/node"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { stderrFile, Table, until } from "../processTable.ts"

const failureOf = (command: Shell.Command, options?: Shell.RunOptions) =>
  Effect.runPromise(Effect.flip(Shell.run(command, options)))

/** The result of one call, as an agent's model reads it. */
const modelReads = async (tool: Tool.Any, params = {}): Promise<string> => {
  const model = ScriptedModel.layer([[{ call: tool.name, params }], "Done."])
  const agent = Agent.run({ prompt: "Go", tools: [tool as never] })
  const { history } = await Effect.runPromise(Effect.provide(agent, model))
  return JSON.stringify(history.content[2])
}

const forms = {
  run: (contract: Contract.Contract, command: Shell.Command, options?: Shell.RunOptions): Tool.Any =>
    Tool.make("own", { contract, failure: Shell.CommandFailed, handler: () => Shell.run(command, options) }),
  runPromise: (contract: Contract.Contract, command: Shell.Command, options?: Shell.RunOptions): Tool.Any =>
    Tool.fromPromise("own", { contract, execute: (_, context) => Shell.runPromise(command, context, options) })
}

const runInJob = async (tool: Tool.Any): Promise<Log.Log> => {
  const log = Log.memory()
  await Effect.runPromiseExit(Session.run(Fanout.call(tool as never) as Effect.Effect<unknown>, { id: "job", log }))
  return log
}

const countAlerts = async (tool: Tool.Any): Promise<number> =>
  (await Effect.runPromise(Inbox.list(await runInJob(tool)))).items.length

describe.runIf(process.platform !== "win32")("Shell.run", () => {
  it("returns each stream as it was written", async () => {
    const streams = await Shell.runPromise(String.raw`printf '\e[1mé\0\r\n'; echo warning >${stderrFile}`, {})
    assert.deepStrictEqual(streams, { stdout: "\u001b[1mé\0\r\n", stderr: "warning\n", truncated: false })
  })

  it("gives the application's command its secrets", async ({ onTestFinished }) => {
    vi.stubEnv("SHOP_API_KEY", "made-up-4f9a1c77e2b04d58")
    onTestFinished(() => void vi.unstubAllEnvs())
    assert.strictEqual((await Shell.runPromise('printf %s "$SHOP_API_KEY"', {})).stdout, "made-up-4f9a1c77e2b04d58")
  })

  it("keeps each word of a list as one word", async () => {
    const words = ["a b", `'"\\`, "x\ny\n", "$(echo ran)", "`id`", "-n", "", "*", "~", "A=1"]
    const { stdout } = await Shell.runPromise(["printf", "%s\\0", ...words], {})
    assert.deepStrictEqual(stdout.split("\0").slice(0, -1), words)
    assert.strictEqual((await failureOf(["eval", "true"])).exitCode, 127)
  })

  it("fails with both streams, and encodes their text once", async () => {
    const failure = await failureOf("printf out-$((6*7)); echo err >&2; exit 3")
    const stored = JSON.stringify(Schema.encodeSync(Shell.CommandFailed)(failure))
    const { exitCode, stderr, stdout } = Schema.decodeUnknownSync(Shell.CommandFailed)(JSON.parse(stored))
    assert.deepStrictEqual([exitCode, stdout, stderr], [3, "out-42", "err\n"])
    assert.lengthOf(stored.match(/out-42/g)!, 1)
  })

  it("ends all processes at its timeout, and keeps the output so far", async () => {
    const table = new Table()
    const { exitCode, stdout, timedOut } = await failureOf(`echo half; ${table.sleep("slow")} | cat`, {
      timeout: 1_000
    })
    assert.deepStrictEqual([exitCode, stdout, timedOut, table.list()], [124, "half\n", true, []])
  })

  it("fails with 126 if the command cannot start", async () => {
    const { exitCode, stderr } = await failureOf("true", { cwd: "/no/such/folder" })
    assert.strictEqual(exitCode, 126)
    assert.include(stderr, "/no/such/folder")
  })

  it.each([
    ["an empty list", [[], {}]],
    ["a word that is no text", [["echo", undefined], {}]],
    ["options in place of the context", ["true", { cwd: "/" }]],
    ["no context", ["true"]],
    ["an unknown option", ["true", {}, { wrapp: () => "true" }]]
  ])("refuses %s", async (_, args) => {
    const error: unknown = await Shell.runPromise(...(args as [never, never])).catch((error: unknown) => error)
    assert.instanceOf(error, TypeError)
  })

  it("ends the command of a promise undo at the time limit of that undo", async () => {
    const table = new Table()
    const book = Tool.fromPromise("book", {
      contract: Contract.make({ effect: "additive" }),
      execute: () => Promise.reject(new Error("timeout")),
      compensate: (done) => Shell.runPromise(table.sleep("undo"), done)
    })
    const ended = Effect.runPromiseExit(Fanout.run(Plan.atomic(Plan.call(book)), { undo: "2 seconds" }))
    await until(() => table.list().length === 1)
    await ended
    await until(() => table.list().length === 0)
  })

  it("ends with the abortSignal that a tool of the AI SDK gets", async () => {
    const table = new Table()
    const stop = new AbortController()
    const options = { toolCallId: "call_1", messages: [], abortSignal: stop.signal }
    const reason = Shell.runPromise(table.sleep("slow"), options).catch((error: unknown) => error)
    await until(() => table.list().length === 1)
    stop.abort("stopped")
    await until(() => table.list().length === 0)
    assert.strictEqual(await reason, "stopped")
  })

  describe.each(Object.entries(forms))("in a tool, as %s", (_, toolOf) => {
    const failing = String.raw`printf '\e[31m%s failed\n' $((6*7)); exit 3`

    it("shows the model the plain output once", async () => {
      const result = await modelReads(toolOf(Contract.command(), failing, { live: true }))
      assert.include(result, '"message":"')
      assert.include(result, 'Exit code 3.","output":"42 failed\\n"')
      assert.lengthOf(result.match(/42 failed/g)!, 1)
      assert.notInclude(result, "rejected")
    })

    it("alerts after a failed request, and tells the model that it may have happened", async () => {
      const tool = toolOf(Contract.request(), failing)
      assert.include(await modelReads(tool), "It may have happened")
      assert.strictEqual(await countAlerts(tool), 1)
    })

    it("alerts after the timeout of a write, but not of a read", async () => {
      const alertsUnder = (contract: Contract.Contract) => countAlerts(toolOf(contract, "sleep 30", { timeout: 100 }))
      assert.deepStrictEqual([await alertsUnder(Contract.command()), await alertsUnder(Contract.readOnly)], [1, 0])
    })

    it("reports no output unless it is live", async () => {
      const tool = toolOf(Contract.readOnly, "echo secret; exit 1")
      const error = await Effect.runPromise(
        Effect.flip(Fanout.run(Plan.call(tool as never)) as Effect.Effect<never, unknown>)
      )
      assert.isUndefined(Fanout.reportOf(error)!.calls[0]!.output)
    })
  })
})

describe.runIf(process.platform !== "win32")("binary output", () => {
  const shell = Shell.tool("shell")
  const binary = "seq 30000 | gzip"

  it.each([0, 1])("reaches the model as its size and the text around it, after exit code %i", async (exitCode) => {
    const size = Number((await Shell.runPromise(`${binary} | wc -c`, {})).stdout) + "before\nafter\n".length
    const result = await modelReads(shell, { command: `echo before; ${binary}; echo after; exit ${exitCode}` })
    const text = new RegExp(`binary, and has ${size} bytes.{0,50}before.{0,200}binary data.{0,200}after`, "su")
    assert.match(result, text)
  })

  it("leaves the whole text of a log that contains a little of it", async () => {
    const lines = "seq -f 'test %g passed' 400"
    const command = `${lines}; ${binary} | head -c 3000; echo; echo one failed; ${lines}`
    assert.match(await modelReads(shell, { command }), /binary data.{0,200}one failed/su)
  })

  it("stays whole in the value", async () => {
    assert.isAbove((await Effect.runPromise(Fanout.call(shell, { command: binary }))).output.length, 30_000)
  })

  it("is short after a timeout too", async () => {
    const result = await modelReads(Shell.tool("shell", { timeout: "1 second" }), { command: `${binary}; sleep 30` })
    assert.include(result, "[binary data]")
    assert.isBelow(result.length, 2_000)
  })

  it.each([
    ["Latin-1 text", String.raw`printf 'd\xe9j\xe0 \xe9t\xe9 %s\n' $(seq 200)`],
    ["the output of find -print0", String.raw`printf './%s\0' $(seq 200)`],
    ["fields with separators", String.raw`printf '%s\x1f\x01\x1e' $(seq 200)`]
  ])("is not %s", async (_, command) => {
    assert.notProperty(await Effect.runPromise(Fanout.call(shell, { command })), "binaryBytes")
  })
})
