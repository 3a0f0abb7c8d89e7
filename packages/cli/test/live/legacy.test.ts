/**
 * The commands and flags of 7669f81, on files that it wrote.
 */
import { copyFileSync, existsSync, readFileSync } from "node:fs"
import { describe, expect, it } from "vitest"
import { fixture, folder, reportOf, toolscope } from "../command.ts"

const trip = { toolscope: 1, plan: { all: ["book", "pay"].map((id) => ({ id, call: id })) } }

const project = () => {
  const files = folder()
  for (const name of ["snapshot.json", "insideChild.json", "journal.ndjson"])
    copyFileSync(new URL(`../golden/7669f81/${name}`, import.meta.url), files.path(name))
  files.write("plan.json", trip)
  const ledger = files.write("ledger", "")
  const read = (name: string) => readFileSync(files.path(name), "utf8")
  return {
    ...files,
    read,
    done: () => read("ledger").split("\n").filter(Boolean),
    yes: (name: string) => ["--answer", `${JSON.parse(read(name)).questions[0].id}=y`],
    command: (args: ReadonlyArray<string>, env = {}) =>
      toolscope([...args, "--tools", fixture("legacy.ts")], { cwd: files.path("."), env: { LEDGER: ledger, ...env } })
  }
}

describe("snapshots in the command", () => {
  it("resumes a snapshot of 7669f81 once, and continues its journal", async () => {
    using files = project()
    const line = ["resume", "snapshot.json", ...files.yes("snapshot.json"), "--journal", "journal.ndjson", "--json"]
    const first = await files.command(line)
    expect([first.code, reportOf(first).value]).toEqual([0, { book: "book done", pay: "pay done" }])
    const second = await files.command(line)
    expect([second.code, reportOf(second).faults?.[0]?._tag, files.done()]).toEqual([2, "AlreadyClaimed", ["pay"]])
    const events = files.read("journal.ndjson").trim().split("\n")
    expect(events.map((line) => JSON.parse(line).seq)).toEqual([...events.keys()])
    const drawn = await toolscope(["trace", files.path("journal.ndjson"), "--svg", files.path("run.svg")])
    expect([drawn.code, drawn.stderr.includes("damaged")]).toEqual([0, false])
    expect(files.read("run.svg")).toContain("pay")
  })

  it("refuses a snapshot that was suspended inside a child run, and does not claim it", async () => {
    using files = project()
    for (const _ of [1, 2]) {
      const { code, stderr } = await files.command(["resume", "insideChild.json", ...files.yes("insideChild.json")])
      expect(stderr).toContain(
        "BadSnapshot: the snapshot cannot be resumed: call /trip is suspended inside a child run"
      )
      expect([code, stderr.includes("AlreadyClaimed"), files.done()]).toEqual([2, false, []])
    }
  })

  it("writes a signed snapshot with --snapshot, and overwrites none that waits", async () => {
    using files = project()
    const key = { TOOLSCOPE_SNAPSHOT_KEY: "secret" }
    const run = ["run", "plan.json", "--snapshot", "new.json", "--progress"]
    const first = await files.command(run, key)
    expect([first.code, first.stderr]).toEqual([3, expect.stringContaining("toolscope resume new.json --tools")])
    expect((await files.command(run, key)).stderr).toContain("new.json exists")
    const resume = ["resume", "new.json", ...files.yes("new.json"), "--no-progress"]
    expect((await files.command(resume, { TOOLSCOPE_SNAPSHOT_KEY: "other" })).stderr).toContain("BadSignature")
    expect(await files.command(resume, key)).toMatchObject({ code: 0, stderr: "" })
    expect(files.done()).toEqual(["book", "pay"])
  })

  it("refuses --snapshot with a log, because the run could then be continued twice", async () => {
    using files = project()
    const { code, stderr } = await files.command(["run", "plan.json", "--snapshot", "new.json", "--log", "log.db"])
    expect([code, stderr]).toEqual([2, expect.stringContaining("cannot be used with --log")])
    expect([files.done(), existsSync(files.path("log.db"))]).toEqual([[], false])
  })
})
