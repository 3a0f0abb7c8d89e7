/** `toolscope sessions list --program`. */
import { assert, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { folder, inProcess } from "../command.ts"

it("pages the jobs of a Program by status and owner, and refuses the filters of sessions", async () => {
  using dir = folder()
  const file = dir.path("log.db")
  {
    using database = new DatabaseSync(file)
    database.exec(readFileSync(new URL("../../../cluster/test/golden/0.14.0/jobIndex.sql", import.meta.url), "utf8"))
  }
  const list = (...words: Array<string>) => inProcess(["sessions", "list", "--log", file, ...words])
  const { stdout } = await list("--program", "Task", "--status", "AwaitsSignal", "--limit", "1")
  assert.match(
    stdout,
    /of bob +AwaitsSignal +go\nmore jobs: .* --program Task --status AwaitsSignal --limit 1 --after \d+\n$/
  )
  const after = /--after (\d+)/.exec(stdout)![1]!
  const rest = await list("--program", "Task", "--owner", "ada", "--status", "AwaitsSignal", "--after", after, "--json")
  assert.deepStrictEqual(JSON.parse(rest.stdout).jobs, [{ id: "waits", status: "AwaitsSignal", waitsFor: "go" }])
  assert.strictEqual((await list("--program", "Typo")).stdout, "no jobs\n")
  assert.include((await list("--owner", "ada")).stderr, "need --program NAME")
  assert.include((await list("--program", "Task", "--state", "failed")).stderr, "--state does not go with --program")
})
