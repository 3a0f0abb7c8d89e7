/**
 * The demo as people run it: in a process of its own, with the packages that are installed.
 */
import { afterAll, assert, beforeAll, describe, it } from "@effect/vitest"
import type { Report } from "@toolscope/core"
import { Ajv2020 } from "ajv/dist/2020.js"
import { spawn } from "node:child_process"
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { basename, join } from "node:path"
import { fileURLToPath } from "node:url"
import { logFile } from "../../src/demo/note.ts"

const root = fileURLToPath(new URL("../../../../", import.meta.url))
const demo = join(root, "packages/examples/src/demo/main.ts")
const command = join(root, "packages/cli/src/bin.ts")

interface Ended {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

/** The demo writes its notes into a folder of this test, which no other demo uses. */
const notes = mkdtempSync(join(tmpdir(), "toolscope-test-"))
afterAll(() => rmSync(notes, { recursive: true }))

const questions = (): number => {
  const file = join(notes, basename(logFile()))
  return existsSync(file) ? readFileSync(file, "utf8").split("\n").length - 1 : 0
}

const node = (script: string, flags: ReadonlyArray<string>, cwd = root): Promise<Ended> =>
  new Promise((resolve, reject) => {
    const child = spawn(process.execPath, ["--conditions=@toolscope/source", script, ...flags], {
      cwd,
      env: { ...process.env, TMPDIR: notes, TEMP: notes, NO_COLOR: "1" }
    })
    const output = { stdout: "", stderr: "" }
    child.stdout.setEncoding("utf8").on("data", (text: string) => (output.stdout += text))
    child.stderr.setEncoding("utf8").on("data", (text: string) => (output.stderr += text))
    child.on("error", reject)
    child.on("close", (code) => resolve({ code, ...output }))
  })

describe("the demo", () => {
  let json: Ended
  beforeAll(async () => {
    json = await node(demo, ["--json", "--events"])
  })

  it("shows the events on request", () => {
    assert.include(json.stderr, "/note started")
  })

  it("exits with 0, and every call ends as promised", () => {
    assert.strictEqual(json.code, 0, json.stderr)
    const report = JSON.parse(json.stdout) as Report.Json
    const call = (id: string) => report.calls.find((each) => each.id === id)!

    assert.deepStrictEqual(
      report.calls.map(({ id }) => id),
      [
        "/answer/guides",
        "/answer/sources",
        "/answer/files",
        "/title/index",
        "/title/each",
        "/note",
        "/version",
        "/license",
        "/forum"
      ]
    )
    assert.strictEqual(report.status, "succeeded")
    assert.isTrue(report.drained)
    assert.isFalse(report.calls.some((each) => each.leftBehind))

    const searches = report.calls.filter(({ id }) => id.startsWith("/answer/"))
    const counted = searches.filter(({ used }) => used)
    assert.strictEqual(counted.length, 2)
    assert.isTrue(counted.every(({ outcome }) => outcome === "Succeeded"))
    assert.deepStrictEqual(
      report.nodes.find(({ policy }) => policy === "quorum")!.decidedBy,
      counted.map(({ id }) => id)
    )
    const third = searches.find(({ used }) => !used)!
    assert.include(["Cancelled", "Succeeded"], third.outcome)
    // a search that answers in the same instant as the second one is never stopped
    if (third.outcome === "Cancelled" || third.stoppedBy !== undefined)
      assert.strictEqual(third.stoppedBy?.source, "policy")

    const titles = report.calls.filter(({ id }) => id.startsWith("/title/"))
    assert.strictEqual(titles.filter(({ used }) => used).length, 1)
    assert.isTrue(titles.every(({ outcome, used }) => used || ["Skipped", "Cancelled", "Succeeded"].includes(outcome)))

    for (const id of ["/version", "/license"]) assert.strictEqual(call(id).outcome, "Succeeded")
    assert.strictEqual(call("/forum").outcome, "Cancelled")
    assert.strictEqual(call("/forum").stoppedBy?.source, "grace")
    assert.deepStrictEqual(
      call("/note").effects.map(({ state }) => state),
      ["committed"]
    )
    assert.strictEqual(questions(), 1)
    const started = report.calls.flatMap(({ startedAt }) => startedAt ?? [])
    const millis = Math.max(...report.calls.map(({ settledAt }) => settledAt)) - Math.min(...started)
    assert.isBelow(millis, 30_000, "no call waited for its timeout")
  })

  it("prints a report that matches the published schema", async () => {
    const schema = await node(command, ["schema", "report"])
    const validate = new Ajv2020({ strict: false, allErrors: true }).compile(JSON.parse(schema.stdout))
    assert.isTrue(validate(JSON.parse(json.stdout)), JSON.stringify(validate.errors))
    assert.isFalse(validate({ ...JSON.parse(json.stdout), calls: [{}] }))
  })

  it("opens with the README's story, and then shows a payment, the tree of a fan-out and a race", async () => {
    const { code, stderr, stdout } = await node(demo, [], tmpdir())
    assert.deepStrictEqual([code, stderr], [0, ""])
    const opening = stdout.slice(0, stdout.indexOf("\n2. "))
    const readme = readFileSync(join(root, "README.md"), "utf8")
    const parts = [...readme.matchAll(/^ {2}(\{ .*(?:quorum|advisory): .* \})/gm)]
    assert.lengthOf(parts, 3)
    for (const [, part] of parts) assert.include(opening, part!.replaceAll(/(\w+):/g, '"$1":').replaceAll(" ", ""))
    assert.match(opening, /photos +fails with the typed error RateLimited\n/)
    assert.match(opening, /"Kenya"\n[^]*stops archive, which hangs, and waits until it has ended\n[^]*Assam and Kenya/)
    assert.match(stdout, /may have paid\n.*calls pay again\n.*blocks the duplicate\n[^]*has counted 1 payment\n/)
    assert.match(stdout, /answer quorum 2 of 3\n[^]*■ +forum advisory .* cancelled\n/)
    assert.match(stdout, /stopped and awaited .*"forum"\. Nothing is still running\./)
    const lines = stdout.trimEnd().split("\n")
    assert.match(stdout, /returned false for \{ euros: -60 \}\n +change: a sleep of 10 ms in ada was slow\n/)
    assert.match(stdout, /race\.ts:\d+:\d+\n +yield\* Effect\.sleep\(10\)/)
    for (const line of lines) assert.isAtMost(line.length, 100, line)
  })

  it("prints how each call ended with --tables, then the answer with its source, from any folder", async () => {
    const folder = mkdtempSync(join(tmpdir(), "toolscope-test-"))
    try {
      const { code, stderr, stdout } = await node(demo, ["--tables", "--journal", "journal.ndjson"], folder)
      assert.strictEqual(code, 0)
      assert.include(stdout, "How do I retry an effect with an exponential schedule?")
      assert.include(stdout, "Working with the Schedule module")
      assert.include(stdout, "Schedule.exponential(")
      assert.match(stdout, /node_modules\/effect\/ai-docs\/src\/06_schedule\/10_schedules\.ts:\d+/)
      for (const id of ["/answer/guides", "/answer/files", "/title/each", "/note", "/forum"]) assert.include(stdout, id)
      assert.notInclude(stdout, "\nvalue\n")
      const answer = stdout.slice(stdout.indexOf("How do I retry"))
      assert.notInclude(answer, "/answer/guides")
      assert.match(stdout, /^The first table[^]*The second table[^]*\/answer\/guides/)
      assert.notInclude(stderr, "/note started")
      for (const line of answer.split("\n")) assert.isAtMost(line.length, 100, line)
      for (const line of stdout.split("\n")) assert.notMatch(line, /\p{Cc}/u)
      assert.isAbove(readFileSync(join(folder, "journal.ndjson"), "utf8").split("\n").length, 20)
    } finally {
      rmSync(folder, { recursive: true })
    }
  })

  it("refuses an unknown flag before anything starts", async () => {
    const before = questions()
    const { code, stdout } = await node(demo, ["--no-such-flag"])
    assert.strictEqual(code, 2)
    assert.notMatch(stdout, /Working with|An agent pays/)
    assert.strictEqual(questions(), before)
  })
})

describe("the first example", () => {
  it("prints the same every time", async () => {
    const { code, stdout } = await node(join(root, "packages/examples/src/first.ts"), [])
    assert.strictEqual(code, 0)
    assert.strictEqual(
      stdout,
      `{
  stock: { north: 'North has it', south: 'South has it' },
  price: 'The broker has it',
  rating: { _id: 'Option', _tag: 'None' }
}
/stock/north Succeeded
/stock/south Succeeded
/stock/west Cancelled 2 of 3 in /stock succeeded
/price/direct Cancelled another call in /price succeeded
/price/broker Succeeded
/rating Cancelled the grace period of 100 ms at /rating elapsed
`
    )
  })
})
