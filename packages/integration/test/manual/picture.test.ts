/**
 * The pictures of the README and of promises.md, drawn by the command from their programs. `npx vitest … -u` draws them again.
 */
import { assert, expect, it } from "@effect/vitest"
import type { Format } from "@toolscope/core"
import { readFileSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { main } from "toolscope/main"
import { pages, type Program, root, write } from "./programs.ts"

/** Runs a program that passes its events to `globalThis.onEvent`, and compares their picture with the one in docs/images. */
const matchesPicture = async (name: string, program: Program): Promise<void> => {
  const events: Array<Format.RunEvent> = []
  Object.assign(globalThis, { onEvent: (event: Format.RunEvent) => events.push(event) })
  const { file } = write(`picture/${name}`, [program])[0]!
  await import(file)

  // replace the id of the run, which is new each time
  const journal = events.map((event) => `${JSON.stringify(event).replaceAll(event.run, name)}\n`).join("")
  const [from, to] = ["journal", `${name}.svg`].map((each) => join(dirname(file), each)) as [string, string]
  writeFileSync(from, journal)
  assert.strictEqual(await main(["trace", from, "--svg", to]), 0)
  await expect(readFileSync(to, "utf8")).toMatchFileSnapshot(join(root, `docs/images/${name}.svg`))
}

it("the README shows what the plan of its model does", async () => {
  const program = pages.find(({ name }) => name.startsWith("README.md"))!
  const code = `${program.code}
    import { Journal, PlanDocument } from "@toolscope/core"
    const journal = Journal.memory()
    // an agent names the parts of a plan after their tools, but a document must name them itself
    const all = plan.all.map((part) =>
      part.of ? { ...part, of: part.of.map(({ call }) => ({ id: call, call })) } : { ...part, id: part.advisory.call }
    )
    const written = await Effect.runPromise(
      PlanDocument.parse(JSON.stringify({ toolscope: 1, plan: { all } }), [web, news, archive, map, photos], { author: "model" })
    )
    await Effect.runPromise(Effect.provideService(Fanout.run(written.plan), Journal.Current, journal))
    journal.events.forEach((event) => globalThis.onEvent(event))`
  await matchesPicture("research", { ...program, code })
})

it("promises.md shows what its search does", async () => {
  const program = pages.find(
    ({ code, name }) => name.startsWith("docs/promises.md") && code.includes("await run(plan)")
  )!
  const code = program.code.replace("await run(plan)", "await run(plan, { onEvent: (globalThis as any).onEvent })")
  assert.notStrictEqual(code, program.code)
  await matchesPicture("search", { ...program, code })
})
