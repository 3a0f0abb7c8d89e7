/**
 * Runs a module of an installed project on each platform that the manual lists. The module's default export is a
 * function, and each platform returns what it resolves to.
 */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { launch } from "../../../trace/test/live/chromium.ts"
import { succeed, write } from "./project.ts"
import { projectAfter } from "./ways.ts"

/** From their makers' packages. They are pinned here, so that `npm ci` need not install them. */
const programs = ["bun@1.5.0", "deno@2.9.6", "workerd@1.20261211.1", "esbuild@0.28.2"]

let installed: Promise<string> | undefined

/** Returns the function that finds one of those programs. */
export const installPrograms = async (): Promise<(name: string) => string> => {
  const tools = await (installed ??= projectAfter(`npm install ${programs.join(" ")}`))
  return (name) => join(tools, "node_modules/.bin", name)
}

export const platformsIn = async (cwd: string) => {
  const bin = await installPrograms()
  const printing = (module: string) =>
    `import main from "./${module}"\nconst print = async () => console.log("=>", JSON.stringify(await main()))\n`
  const printed = (output: string): unknown => JSON.parse(/^=> (.*)$/m.exec(output)![1]!)

  const direct =
    (command: string, ...args: ReadonlyArray<string>) =>
    async (module: string) => {
      write(cwd, [["print.mjs", `${printing(module)}await print()`]])
      return printed(await succeed(command, [...args, "print.mjs"], cwd))
    }
  /** Fails if the bundle would import a `node:` module. */
  const bundle = async (module: string, ...args: ReadonlyArray<string>) => {
    await succeed(bin("esbuild"), [module, "--bundle", "--minify", "--outfile=bundle.js", ...args], cwd)
    return readFileSync(join(cwd, "bundle.js"), "utf8")
  }
  const permissions = ["read", "write", "env", "sys", "ffi"].map((name) => `--allow-${name}`)
  const deno = ["DENO_NO_UPDATE_CHECK=1", bin("deno"), "run", ...permissions]
  return {
    Node: direct("node"),
    Bun: direct(bin("bun"), "--no-install"),
    Deno: direct("env", ...deno),
    "Deno with --allow-run": direct("env", ...deno, "--allow-run"),
    Chromium: async (module: string): Promise<unknown> => {
      const content = await bundle(module, "--platform=browser", "--global-name=program")
      await using browser = await launch()
      const page = await browser.newPage()
      await page.addScriptTag({ content })
      return await page.evaluate("program.default()")
    },
    workerd: async (module: string) => {
      const worker = `(compatibilityDate = "2025-01-01", modules = [(name = "main", esModule = embed "bundle.js")])`
      write(cwd, [
        ["worker.mjs", `${printing(module)}export default { test: print }`],
        [
          "worker.capnp",
          `using Workerd = import "/workerd/workerd.capnp";\nconst config :Workerd.Config = (services = [(name = "main", worker = ${worker})]);`
        ]
      ])
      await bundle("worker.mjs", "--platform=neutral", "--format=esm", "--conditions=workerd,worker")
      return printed(await succeed("sh", ["-c", '"$0" test worker.capnp 2>&1', bin("workerd")], cwd))
    }
  }
}
