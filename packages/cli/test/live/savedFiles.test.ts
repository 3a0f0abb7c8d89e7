/**
 * Plans and journals as people save them, and as an earlier release has left them.
 */
import { assert, describe, it } from "@effect/vitest"
import { documentLimits } from "@toolscope/core/internal/shared/plans"
import { appendFileSync, readFileSync, writeFileSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { fixture, folder, inProcess, reportOf } from "../command.ts"

const tools = ["--tools", fixture("asking.ts")]
const run = (plan: string, ...args: ReadonlyArray<string>) => inProcess(["run", plan, ...tools, ...args])
const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, "utf16le")

describe("a plan", () => {
  it("runs as an editor saves it", async () => {
    using files = folder()
    const text = '{"$schema": "s.json", // ü\r"toolscope": 1, "plan": {"call": "plain", "timeout": "5s",},}'
    writeFileSync(files.path("p.json"), `\ufeff${text}`)
    assert.strictEqual((await run(files.path("p.json"))).code, 0)
  })

  const refused = {
    'line 2, column 1: the key "plan" repeats': '{"toolscope":1,"plan":{"call":"plain"},\n"plan":{"all":[]}}',
    "its encoding is not UTF-8": Buffer.from('["ü"]', "latin1"),
    "nested too deeply: at most 2500 levels": "[".repeat(100_000),
    "is too large: at most 32 MiB": " ".repeat(documentLimits.bytes + 1)
  }
  for (const [message, content] of Object.entries(refused))
    it(`is refused with: ${message}`, async () => {
      using files = folder()
      writeFileSync(files.path("p.json"), content)
      const { code, stderr } = await run(files.path("p.json"))
      assert.strictEqual(code, 2)
      assert.include(stderr, message)
    })

  for (const [session, params, value] of [
    ["repeated", '{"id":1,"id":2}', "2"],
    ["rounded", '{"id":4100200300400500601}', "4100200300400500700"]
  ] as const)
    it(`with ${params} continues a session of 0e67a7d4, but begins no new one`, async () => {
      using files = folder()
      const log = new DatabaseSync(files.path("log.db"))
      log.exec(readFileSync(new URL("../golden/0e67a7d4/plans.sql", import.meta.url), "utf8"))
      log.close()
      const plan = files.write("p.json", `{"toolscope":1,"plan":{"call":"show","params":${params}}}`)
      const line = ["--tools", fixture("numbers.ts"), "--log", files.path("log.db"), "--json"]
      const continued = await run(plan, ...line, "--session", session, "--answer", `${session}.1/?approval=y`)
      assert.strictEqual(reportOf(continued).value, value)
      assert.strictEqual(reportOf(await run(plan, ...line, "--session", "new")).status, "refused")
    })
})

describe("a journal", () => {
  /** The journal of a suspended session, and the command that continues it. */
  const suspended = async (files: ReturnType<typeof folder>) => {
    const plan = files.write("p.json", { toolscope: 1, plan: { call: "room" } })
    const path = files.path("j.jsonl")
    const line = ["--journal", path, "--log", files.path("log.db"), "--session", "s"]
    await run(plan, ...line)
    const [question] = reportOf(await run(plan, "--json", ...line.slice(2))).questions
    const finish = () => run(plan, ...line, "--answer", `${question!.id}=7`)
    return { path, text: readFileSync(path, "utf8"), finish }
  }
  const draw = (path: string) => inProcess(["trace", path, "--svg", "-"])

  const forms: Record<string, (text: string) => string> = {
    CRLF: (text) => text.replaceAll("\n", "\r\n"),
    "a byte order mark and CR": (text) => `\ufeff${text.replaceAll("\n", "\r")}`,
    "a comment, and no last line end": (text) => `// March\n\n${text.trimEnd()}`
  }
  for (const [name, save] of Object.entries(forms))
    it(`with ${name} is drawn and continued, and loses no event`, async () => {
      using files = folder()
      const { finish, path, text } = await suspended(files)
      const picture = await draw(path)
      writeFileSync(path, save(text))
      assert.deepStrictEqual(await draw(path), picture)
      const { code, stderr } = await finish()
      assert.strictEqual(code, 0)
      assert.notInclude(stderr, "damaged")
      const lines = new TextDecoder().decode(readFileSync(path)).match(/^\{.*/gm)!
      assert.deepStrictEqual(lines.slice(0, text.split("\n").length - 1), text.trimEnd().split("\n"))
      assert.deepStrictEqual(
        lines.map((line) => (JSON.parse(line) as { seq: number }).seq),
        [...lines.keys()]
      )
      assert.include(lines.at(-2), '"status":"succeeded"')
    })

  it("names each damaged line, and the rest is still read", async () => {
    using files = folder()
    const { finish, path, text } = await suspended(files)
    const [first] = text.split("\n")
    writeFileSync(path, `{"toolscope":1,"seq":0,"ty\n${first!.replace('"seq"', '"seq":9,"seq"')}\n`)
    appendFileSync(path, Buffer.from('{"name":"ü"}\n', "latin1"))
    appendFileSync(path, text)
    const { code, stderr } = await draw(path)
    assert.strictEqual(code, 0)
    assert.match(stderr, /line 1 is left out: it was cut off\n.*line 2 .* "seq" repeats.*\n.*line 3 .* not UTF-8\n$/)
    assert.include((await finish()).stderr, "line 1 is left out")
  })

  it("in UTF-16 is refused, and stays as it is", async () => {
    using files = folder()
    const { finish, path, text } = await suspended(files)
    for (const bytes of [utf16(text), Buffer.from(text, "utf16le")]) {
      writeFileSync(path, bytes)
      for (const { code, stderr } of [await draw(path), await finish()]) {
        assert.strictEqual(code, 2)
        assert.include(stderr, "save it as UTF-8")
      }
      assert.deepStrictEqual(readFileSync(path), bytes)
    }
  })

  it("of a later format is refused before anything runs", async () => {
    using files = folder()
    const { finish, path, text } = await suspended(files)
    const later = text.replace('\n{"toolscope":1', '\n{"toolscope":2')
    writeFileSync(path, later)
    for (const { code, stderr } of [await draw(path), await finish()]) {
      assert.strictEqual(code, 2)
      assert.include(stderr, "line 2: it has format version 2")
    }
    assert.strictEqual(readFileSync(path, "utf8"), later)
  })

  it("that is empty is called so", async () => {
    using files = folder()
    assert.include((await draw(files.write("j.jsonl", ""))).stderr, "j.jsonl is empty")
  })
})
