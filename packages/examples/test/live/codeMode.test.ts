/**
 * Code mode is loaded and bundled only for those who use it, a bundle of it needs the installed package, and its demo works.
 */
import { assert, describe, it } from "@effect/vitest"
import { cpSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { build } from "vite"
import { root } from "../../../integration/test/install/packages.ts"
import { run, succeed, write } from "../../../integration/test/install/project.ts"
import { newFolder } from "../../../integration/test/install/ways.ts"

const source = "--conditions=@toolscope/source"
const ofCodeMode = /packages\/code\/|quickjs/
const cwd = join(root, "packages/examples/.cache/codeMode")
const everything = ["agent", "ai-sdk", "mcp", "promise"].map((name, i) => `export * as _${i} from "@toolscope/${name}"`)

write(cwd, [
  ["everything.mjs", everything.join("\n")],
  ["plan.json", JSON.stringify({ toolscope: 1, plan: { call: "quickFares", params: { to: "Rome" } } })],
  [
    "loaded.mjs",
    `import { registerHooks } from "node:module"
    const urls = []
    registerHooks({ load: (url, context, next) => (urls.push(url), next(url, context)) })
    process.on("exit", () => console.error(urls.join("\\n")))`
  ],
  [
    "program.mjs",
    `import { codeTool } from "@toolscope/code/promise"
    import { call, run } from "@toolscope/promise"
    const { calls, value } = await run(call(codeTool([]), { code: "return 6 * 7" }))
    console.log(value?.value ?? calls[0].error.message)`
  ]
])

describe("code mode is loaded", () => {
  const loads = async (...args: ReadonlyArray<string>) => {
    const { all } = await run("node", [source, "--import=./loaded.mjs", ...args], cwd)
    assert.include(all, "packages/core/")
    return ofCodeMode.test(all)
  }
  const command = (file: string) =>
    loads(join(root, "packages/cli/src/bin.ts"), "run", file, "--tools", "../../src/code/tools.ts")

  it("by no other package", async () => assert.isFalse(await loads("everything.mjs")))

  it("by the command for a program, but not for a plan", async () => {
    assert.deepStrictEqual([await command("plan.json"), await command("../../demo/trip.ts")], [false, true])
  })
})

describe("a bundle", () => {
  /** Returns the modules in the bundle `NAME.js`. */
  const bundle = async (name: string): Promise<ReadonlyArray<string>> => {
    const built = await build({
      root: cwd,
      configFile: false,
      logLevel: "error",
      ssr: { noExternal: true, resolve: { conditions: ["@toolscope/source", "node"] } },
      build: { ssr: `${name}.mjs`, outDir: name, rolldownOptions: { output: { entryFileNames: "[name].mjs" } } }
    })
    assert("output" in built)
    return built.output.flatMap((chunk) => (chunk.type === "chunk" ? chunk.moduleIds : []))
  }

  it("of the other packages has nothing of code mode", async () => {
    const modules = (await bundle("everything")).join("\n")
    assert.include(modules, "packages/agent/")
    assert.notMatch(modules, ofCodeMode)
  })

  it("runs a program beside the installed package, and says what is wrong without it", async () => {
    await succeed("node", ["scripts/build.mjs", "packages/code"], root)
    assert.match((await bundle("program")).join("\n"), ofCodeMode)
    assert.strictEqual(await succeed("node", ["program/program.mjs"], cwd), "42\n")
    const alone = newFolder()
    cpSync(join(cwd, "program"), alone, { recursive: true })
    assert.include(await succeed("node", ["program.mjs"], alone), "Install @toolscope/code beside the bundle")
  })
})

it("the demo shows its program, stops the losers, and releases the loser's room", async () => {
  const { all, isOk } = await run("node", [source, "packages/examples/src/code/main.ts"], root)
  assert.isTrue(isOk, all)
  assert.include(all, readFileSync(join(root, "packages/examples/demo/trip.ts"), "utf8").split("\n")[0]!)
  assert.match(all, /slowFares stopped: .*[^]*holdRoom has been undone[^]*Rooms still held: Bellevue\n/)
})
