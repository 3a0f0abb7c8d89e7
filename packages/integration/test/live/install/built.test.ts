/**
 * The bundled JavaScript in `dist`, which users run. Most other tests run the sources.
 */
import { assert, beforeAll, describe, it } from "@effect/vitest"
import { globSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { rolldown } from "rolldown"
import { entriesOf, packages, root } from "../../install/packages.ts"
import { hasFramework, run, succeed, write } from "../../install/project.ts"
import { newFolder } from "../../install/ways.ts"

beforeAll(() => succeed("node", ["scripts/build.mjs", "--published"], root))

const source = "--conditions=@toolscope/source"
const evaluate = (code: string, ...flags: ReadonlyArray<string>) =>
  succeed("node", [...flags, "--input-type=module", "--eval", code], root)

describe("the built packages", () => {
  it.each(packages)("have one copy of each module, and none of another package: $name", ({ folder }) => {
    const cwd = join(root, "packages", folder)
    const modules = globSync("dist/**/*.js.map", { cwd }).flatMap((map) => {
      const { sources } = JSON.parse(readFileSync(join(cwd, map), "utf8")) as { sources: Array<string> }
      return sources.map((path) => join(dirname(map), path))
    })
    assert.isNotEmpty(modules)
    assert.deepStrictEqual(
      modules.filter((path, i) => modules.indexOf(path) !== i || !path.startsWith("src")),
      []
    )
  })

  it("export the same names as their sources, and the same modules through an index", async () => {
    const entries = packages
      .filter((each) => !hasFramework(each))
      .flatMap((each) => entriesOf(each, globSync("dist/*.js", { cwd: join(root, "packages", each.folder) })))
    const code = `
      for (const entry of ${JSON.stringify(entries)}) {
        const module = await import(entry)
        console.log(entry, Object.keys(module).join())
        for (const name of Object.keys(module))
          if (${JSON.stringify(entries)}.includes(entry + "/" + name))
            console.log(entry, name, module[name] === (await import(entry + "/" + name)))
      }`
    const [built, sources] = await Promise.all([evaluate(code), evaluate(code, source)])
    assert.include(built, "@toolscope/core Plan true")
    assert.strictEqual(built, sources)
  })

  // Two copies of the core would lose the inner calls without an error.
  it("share their state: the core reports the inner calls of a tool from @toolscope/promise", async () => {
    const code = `
      import { Fanout, Plan } from "@toolscope/core"
      import { call, composite, contract, tool } from "@toolscope/promise"
      import * as Effect from "effect/Effect"
      const inner = tool({ name: "inner", contract: contract.readOnly, execute: () => 1 })
      const outer = composite({ name: "outer", tools: [inner], execute: async (_, { fanout }) => (await fanout(call(inner))).value })
      const running = Effect.flatMap(Fanout.start(Plan.call(outer, {})), ({ report }) => report)
      const { calls } = await Effect.runPromise(Effect.scoped(running))
      console.log(calls[0].calls.map(({ tool }) => tool).join())`
    assert.strictEqual(await evaluate(code), "inner\n")
  })

  it("keep the names of classes, and map stack traces to the sources", async () => {
    const code = `
      import { FanoutError } from "@toolscope/core"
      import { tool } from "@toolscope/promise"
      console.log(Object.entries(FanoutError).filter(([, value]) => value.name?.includes("$") && value.prototype).length)
      try { tool({}) } catch (error) { console.log(error.stack) }`
    const [renamed, ...stack] = (await evaluate(code, "--enable-source-maps")).split("\n")
    assert.strictEqual(renamed, "0")
    const [, file, line] = /(packages\/\w+\/src\/.*\.ts):(\d+)/.exec(stack.join("\n"))!
    assert.match(readFileSync(join(root, file!), "utf8").split("\n")[Number(line) - 1]!, /new TypeError/)
  })

  it("give the type checker of the AI SDK adapter's user none of Effect's declarations", async () => {
    const entry = join(root, "packages/ai-sdk/dist/index.d.ts")
    const flags = ["--ignoreConfig", "--listFilesOnly", "--module", "nodenext", "--types", "node"]
    const files = await succeed("node", ["node_modules/ts7/bin/tsc", ...flags, entry], root)
    assert.include(files, "packages/promise/dist")
    assert.notInclude(files, "node_modules/effect/")
  })

  it("let a bundler drop the rest of the core, and Effect, from a program that needs neither", async () => {
    const folder = newFolder()
    const core = join(root, "packages/core/dist/index.js")
    write(folder, [["main.js", `import { Tool } from ${JSON.stringify(core)}\nconsole.log(Tool.isTool)`]])
    await using bundle = await rolldown({ input: join(folder, "main.js") })
    const { output } = await bundle.generate({ minify: true })
    assert.isBelow(output[0].code.length, 5_000)
  })

  it("let a bundler drop jobs from a program without a log", async () => {
    const folder = newFolder()
    const core = join(root, "packages/core/dist/index.js")
    write(folder, [
      ["main.js", `import { Fanout, Session } from ${JSON.stringify(core)}\nconsole.log(Fanout.run, Session.make)`]
    ])
    await using bundle = await rolldown({ input: join(folder, "main.js") })
    const { output } = await bundle.generate()
    assert.include(output[0].code, "PlannerSession")
    assert.notMatch(output[0].code, /\b(Program|claimOnce|recover) = /)
  })
})

describe("the built command", () => {
  /** Returns the output, and the packages of which the command has loaded a file. */
  const toolscope = async (...args: ReadonlyArray<string>) => {
    const folder = newFolder()
    const list = join(folder, "loaded")
    const hook = `
      import { appendFileSync } from "node:fs"
      import { registerHooks } from "node:module"
      registerHooks({ load: (url, context, next) => (appendFileSync(${JSON.stringify(list)}, url + "\\n"), next(url, context)) })`
    write(folder, [["hook.mjs", hook]])
    const bin = join(root, "packages/cli/bin/toolscope.mjs")
    const { all, isOk, out } = await run("node", ["--import", "./hook.mjs", bin, ...args], folder)
    assert.isTrue(isOk, all)
    const names = readFileSync(list, "utf8").matchAll(/^file:.*\/(?:node_modules|packages)\/((?:@[^/]+\/)?[^/]+)\//gm)
    return { out, loaded: [...new Set(Array.from(names, ([, name]) => name!))].toSorted() }
  }

  it.each([["--help"], ["run", "--help"], ["--version"]])(
    "answers %s as the parser does, without Effect",
    async (...args) => {
      const { loaded, out } = await toolscope(...args)
      assert.deepStrictEqual(loaded, ["cli", "support"])
      assert.strictEqual(out, await succeed("node", [source, "packages/cli/src/bin.ts", ...args], root))
    }
  )

  it("prints a schema without MCP, a database, the sandbox or the compiler", async () => {
    const { loaded } = await toolscope("schema", "plan")
    assert.deepStrictEqual(loaded, [
      "@effect/platform-node",
      "@effect/platform-node-shared",
      "@noble/hashes",
      "cli",
      "core",
      "effect",
      "support",
      "trace"
    ])
  })
})
