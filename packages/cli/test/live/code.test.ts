/**
 * Code mode on the command line: `toolscope run program.ts`, and `toolscope mcp --code` over two reference servers.
 */
import { assert, describe, it } from "@effect/vitest"
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { createRequire } from "node:module"
import { programs } from "../../../code/test/office.ts"
import { fixture, folder, inProcess, reportOf, toolscope } from "../command.ts"
import { command, hostOf, read, textOf } from "../hostOf.ts"

const office = ["--tools", fixture("office.ts")]

describe("toolscope run program.ts", () => {
  it("shows the calls, the logs and the value, from a file as Windows saves it", async () => {
    using files = folder()
    const path = files.path("program.ts")
    writeFileSync(path, `\ufeff${programs.succeeds.replaceAll("\n", "\r\n")}`)
    const { code, stdout } = await inProcess(["run", path, ...office, "--trace", files.path("run.svg")])
    assert.strictEqual(code, 0)
    assert.match(stdout, /\/line3 +mail +Succeeded[^]*\/line4 +pay +Failed[^]*logs\nfound ada\n\nvalue\n1\n\nsucceeded/)
    assert.include(read(files.path("run.svg")), "mail")
  })

  it("exits with 1 if the program throws, and shows refused calls", async () => {
    using files = folder()
    const { code, stdout } = await inProcess(["run", files.write("program.js", programs.fails), ...office])
    assert.strictEqual(code, 1)
    assert.match(stdout, /refused\nline 4: mail: \/to[^]*error\nline 5: .*no answer/)
  })

  it.each([
    ["await tools.mail({ to: 'ada' })\nlet let", [], /BadProgram: .*program\.ts: line 2/],
    ["await tools.mail({ to: 'ada' })\ntools.nope()", [], /UnknownTool: .*line 2: there is no tool named "nope"/],
    ["return 1", ["--remote", "http://127.0.0.1:1"], /remove --remote: a server runs only plans/]
  ])("refuses %j before anything starts", async (source, flags, why) => {
    using files = folder()
    const log = ["--log", files.path("log.db")]
    const done = await inProcess(["run", files.write("program.ts", source), ...office, ...log, ...flags, "--json"])
    const { calls, faults, status } = reportOf(done)
    assert.deepStrictEqual([done.code, status, calls], [2, "refused", []])
    assert.match(`${faults![0]!._tag}: ${faults![0]!.message}`, why)
  })

  it("still reads a plan document with such a name", async () => {
    using files = folder()
    const path = files.write("plan.js", { toolscope: 1, plan: { call: "find" } })
    assert.strictEqual(reportOf(await inProcess(["run", path, ...office, "--json"])).value, "ada")
  })

  it("is suspended for an approval, refuses another program, and continues with the answer", async () => {
    using files = folder()
    const source = `await tools.mail()\nreturn (await tools.refund({ to: "ada", euros: 8 })).euros`
    const run = ["run", files.write("program.ts", source), "--tools", fixture("refunds.ts"), "--json"]
    run.push("--log", files.path("log.db"), "--journal", files.path("journal.ndjson"))
    const first = await toolscope(run)
    assert.strictEqual(first.code, 3)
    const answer = ["--answer", `${reportOf(first).questions[0]!.id}=y {"euros":5}`]
    files.write("program.ts", `${source} + 1`)
    assert.strictEqual(reportOf(await toolscope([...run, ...answer])).faults![0]!._tag, "Diverged")
    files.write("program.ts", source)
    const second = await toolscope([...run, ...answer])
    assert.deepInclude(reportOf(second).value, { value: 5 })
    assert.strictEqual(second.code, 0)
    assert.lengthOf(read(files.path("journal.ndjson")).match(/"attempt\.started".*line1"/g)!, 1)
  })

  it("stops its calls at a signal", async () => {
    using files = folder()
    let isSent = false
    const { code, stdout } = await toolscope(["run", files.write("program.ts", programs.hangs), ...office], {
      onStderr: (text, kill) => {
        if (!isSent && (isSent = text.includes("hanging"))) kill("SIGINT")
      }
    })
    assert.strictEqual(code, 130)
    assert.match(stdout, /mail +Succeeded[^]*hang +Cancelled/)
  })

  it("exits with 4 if a loser may still act", async () => {
    using files = folder()
    const path = files.write("program.ts", "return Promise.race([tools.deaf(), sleep(50)])")
    const { code, stdout } = await toolscope(["run", path, ...office])
    assert.strictEqual(code, 4)
    assert.include(stdout, "may still act: /line1")
  })
})

it("toolscope mcp --code runs a program over two servers, and asks the host for an approval", async () => {
  using files = folder()
  const serverOf = (name: string) =>
    createRequire(import.meta.url).resolve(`@modelcontextprotocol/server-${name}/dist/index.js`)
  const memory = files.path("memory.jsonl")
  const mcp = files.write("mcp.json", {
    mcpServers: {
      files: {
        command: process.execPath,
        args: [serverOf("filesystem"), files.path("")],
        toolscope: { tools: { read_text_file: "readOnly" } }
      },
      memory: { command: process.execPath, args: [serverOf("memory")], env: { MEMORY_FILE_PATH: memory } }
    }
  })
  const paths = [files.write("a.txt", "Ada"), files.write("b.txt", "Bob")]
  const code = `
    const read = await Promise.all(${JSON.stringify(paths)}.map((path) => tools.files__read_text_file({ path })))
    const entities = read.map(({ content }) => ({ name: content, entityType: "person", observations: [] }))
    return (await tools.memory__create_entities({ entities })).entities.length`
  const asked: Array<string> = []
  await using host = await hostOf(command(["--code", "--mcp", mcp, "--approve", "byContract"]), ({ message }) =>
    asked.push(message) === 1 ? { action: "decline" } : { action: "accept", content: { approved: true } }
  )

  const denied = await host.call("run_code", { code })
  assert.match(textOf(denied), /line 4, memory__create_entities\(.*Ada.*: denied/)
  assert.isFalse(existsSync(memory))

  const approved = await host.call("run_code", { code })
  assert.deepInclude(approved.structuredContent, { value: 2 }, `${textOf(approved)}\n${host.stderr()}`)
  assert.match(readFileSync(memory, "utf8"), /Ada[^]*Bob/)
  assert.lengthOf(asked, 2)
  assert.include(asked[1], "memory__create_entities")

  const [tool, ...others] = (await host.client.listTools()).tools
  assert.deepStrictEqual(others, [])
  assert.include(tool!.description, "files__read_text_file")
})
