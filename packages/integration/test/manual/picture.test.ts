/**
 * The picture of the README, drawn by the command from the same search with promises. `npx vitest … -u` draws it again.
 */
import { assert, expect, it } from "@effect/vitest"
import type { Format } from "@toolscope/core"
import { readFileSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { main } from "toolscope/main"
import { pages, root, write } from "./programs.ts"

it("the README shows what its search does", async () => {
  const program = pages.find(
    ({ code, name }) => name.startsWith("docs/promises.md") && code.includes("await run(plan)")
  )!
  const events: Array<Format.RunEvent> = []
  Object.assign(globalThis, { onEvent: (event: Format.RunEvent) => events.push(event) })
  const code = program.code.replace("await run(plan)", "await run(plan, { onEvent: (globalThis as any).onEvent })")
  assert.notStrictEqual(code, program.code)
  const { file } = write("picture", [{ ...program, code }])[0]!
  await import(file)

  // replace the id of the run, which is new each time
  const journal = events.map((event) => `${JSON.stringify(event).replaceAll(event.run, "search")}\n`).join("")
  const [from, to] = ["journal", "search.svg"].map((name) => join(dirname(file), name)) as [string, string]
  writeFileSync(from, journal)
  assert.strictEqual(await main(["trace", from, "--svg", to]), 0)
  await expect(readFileSync(to, "utf8")).toMatchFileSnapshot(join(root, "docs/images/search.svg"))
})
