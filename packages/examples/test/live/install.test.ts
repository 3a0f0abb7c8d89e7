/**
 * A new user installs from a git URL or from the tarballs, and runs the README on the platform of their choice.
 */
import { assert, beforeAll, describe, it } from "@effect/vitest"
import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { entriesOf, packages, root } from "./published/packages.ts"
import { platformsIn } from "./published/platforms.ts"
import { succeed, write } from "./published/project.ts"
import { gitUrl, projectAfter, tarballCommands } from "./published/ways.ts"

const [, example, output] = /^```ts\n([\s\S]*?)^```\s*^```text\n([\s\S]*?)^```/m.exec(
  readFileSync(join(root, "README.md"), "utf8")
)!
const readmeOf = (name: string) => packages.find((each) => each.name === name)!.readme

const once = <A>(make: () => Promise<A>): (() => Promise<A>) => {
  let made: Promise<A> | undefined
  return () => (made ??= make())
}
const tarballs = once(tarballCommands)
const ways = {
  "a git URL": once(async () => projectAfter(`npm install '${await gitUrl()}'`)),
  "the tarballs": once(async () => projectAfter((await tarballs()).all))
}

/** An adapter for a framework loads only once the user has installed that framework. */
const standAlone = packages.filter(({ manifest }) =>
  Object.entries(manifest.peerDependencies ?? {}).every(
    ([name, range]) => /^@?effect\b|^@ai-sdk\/provider$/.test(name) && !range.startsWith("^3")
  )
)

describe.each(Object.entries(ways))("after an install from %s", (_, install) => {
  let cwd: string
  beforeAll(async () => {
    cwd = await install()
  }, 900_000)

  it("the README's example prints its output", async () => {
    write(cwd, [["search.mjs", example!]])
    assert.strictEqual(await succeed("node", ["search.mjs"], cwd), output)
  })

  it("the command runs a program", async () => {
    write(cwd, [["program.ts", "const answer: number = 6 * 7\nawait sleep(1)\nreturn answer"]])
    assert.include(await succeed("npx", ["--no", "toolscope", "run", "program.ts"], cwd), "value\n42")
  })

  it("the command runs a plan", async () => {
    const { command, files } = readmeOf("toolscope")
    write(cwd, files)
    assert.include(await succeed("sh", ["-c", command], cwd), "succeeded: 2 succeeded, 1 cancelled")
  })

  it("the packages import by their own names, with types", async () => {
    for (const { name } of packages)
      if (name !== "@toolscope/effect3") assert.isTrue(existsSync(join(cwd, "node_modules", name, "dist")), name)
    const entries = standAlone.flatMap((each) => entriesOf(each, []))
    const imports = entries.map((entry, i) => `export * as _${i} from "${entry}"\n`)
    const typed = `import { Plan } from "@toolscope/core"\n// @ts-expect-error the types are known\nexport const text: string = Plan.all\n`
    write(cwd, [["entries.mts", [...imports, typed].join("")]])
    await succeed("node", ["entries.mts"], cwd)
    const flags = ["--noEmit", "--strict", "--skipLibCheck", "--module", "nodenext"]
    await succeed("node", [join(root, "node_modules/ts7/bin/tsc"), ...flags, "entries.mts"], cwd)
  })

  it("the project has no Node binary, no framework and no old MCP SDK", () => {
    const unwanted = [".bin/node", "ai", "@effect/sql-pg", "@modelcontextprotocol/sdk"]
    assert.deepStrictEqual(
      unwanted.filter((name) => existsSync(join(cwd, "node_modules", name))),
      []
    )
  })
})

it("a project on Effect 3 installs from the tarballs, and keeps its Effect", async () => {
  const cwd = await projectAfter((await tarballs()).onEffect3)
  const { command, files, output } = readmeOf("@toolscope/effect3")
  write(cwd, files)
  assert.strictEqual(await succeed("sh", ["-c", command], cwd), output)
})

/** Stops a call, suspends at an approval and continues, in a log in memory and then in a file. */
const program = `
import { all, answer, call, contract, firstSuccess, openLog, run, tool } from "@toolscope/promise"

const { irreversible, readOnly } = contract
const untilStopped = (_, { signal }) => new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)))
const slow = tool({ name: "slow", contract: readOnly, execute: untilStopped })
const fast = tool({ name: "fast", contract: readOnly, execute: () => new Promise((resolve) => setTimeout(resolve, 5, 1)) })
const pay = tool({ name: "pay", contract: irreversible, approval: "always", parameters: { type: "object" }, execute: () => "paid" })
const plan = all({ price: firstSuccess([call(slow), call(fast)]), payment: call(pay, {}) })

const storedIn = async (file) => {
  const log = await openLog(file)
  const session = { id: "order", log }
  const { questions } = await run(plan, { session })
  await answer(log, "order", questions[0].id, true)
  const { calls, value } = await run(plan, { session })
  await log.close()
  return [value, calls.map(({ outcome }) => outcome)]
}
export default async () => ({
  plain: (await run(call(fast))).value,
  memory: await storedIn(undefined),
  file: await storedIn(Math.random() + ".db").catch((error) => error.message.replace(/[\\d.]+db/, "FILE"))
})`

describe("@toolscope/promise", () => {
  let platforms: Awaited<ReturnType<typeof platformsIn>>
  beforeAll(async () => {
    const cwd = await ways["the tarballs"]()
    write(cwd, [["program.mjs", program]])
    platforms = await platformsIn(cwd)
  }, 900_000)
  const stored = [{ price: 1, payment: "paid" }, ["Cancelled", "Succeeded", "Succeeded"]]

  it.each(["Node", "Bun", "Deno"] as const)("runs on %s, with a log in SQLite", async (name) => {
    assert.deepStrictEqual(await platforms[name]("program.mjs"), { plain: 1, memory: stored, file: stored })
  })

  it.each(["Chromium", "workerd"] as const)("runs bundled in %s, and says that a file needs SQLite", async (name) => {
    const file =
      "the log cannot be used: FILE needs SQLite, which only Node, Bun and Deno have. Call openLog() without a file for a log in memory"
    assert.deepStrictEqual(await platforms[name]("program.mjs"), { plain: 1, memory: stored, file })
  })
})
