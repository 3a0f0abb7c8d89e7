import { assert, it } from "@effect/vitest"
import { execFile } from "node:child_process"
import { mkdtempSync, readFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"

const run = async (file: string, ...flags: ReadonlyArray<string>): Promise<string> => {
  const path = fileURLToPath(new URL(file, import.meta.url))
  return (await promisify(execFile)(process.execPath, ["--conditions=@toolscope/source", path, ...flags])).stdout
}

it("the batch demo pays only for the rest in its second run, posts what an outage has refused, and its trace names each agent", async () => {
  const folder = mkdtempSync(`${tmpdir()}/batch-`)
  const log = `${folder}/batch.db`
  const demo = "../../src/batch/main.ts"
  assert.match(
    await run(demo, "--log", log, "--budget", "0.3", "--outage"),
    /\$0\.30 of \$0\.30 spent\nThe budget is spent/
  )
  assert.include(await run(demo, "--log", log), "20 complaints have a reply. This run paid $0.50.")
  await run("../../../cli/src/bin.ts", "trace", log, "--session", "review-1", "--html", `${folder}/review.html`)
  assert.match(readFileSync(`${folder}/review.html`, "utf8"), /<b>sorter<\/b>.*<b>writer<\/b>/s)
}, 180_000)
