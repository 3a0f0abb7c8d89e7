/**
 * The packages as a new user gets them: packed, installed in an empty project beside the newest `effect`, and used as their READMEs describe.
 */
import { assert, beforeAll, describe, it } from "@effect/vitest"
import { readFileSync, writeFileSync } from "node:fs"
import { createRequire } from "node:module"
import { dirname, join, posix } from "node:path"
import { withFrameworks } from "../../manual/programs.ts"
import { importsOf, packages, root } from "../../install/packages.ts"
import { hasFramework, install, type Packed, run } from "../../install/project.ts"

const semver = createRequire(import.meta.url)("semver") as { satisfies: (version: string, range: string) => boolean }

let folder: string
let packed: ReadonlyMap<string, Packed>
beforeAll(async () => {
  ;({ folder, packed } = await install())
}, 600_000)

const tool = (name: string) => join(folder, "tools/node_modules/.bin", name)
const passes = async (command: string, args: ReadonlyArray<string>, cwd: string) => {
  const { all, isOk } = await run(command, args, cwd)
  assert.isTrue(isOk, all)
}

/** Most numbers in outputs are times, which also change the width of columns. */
const withoutNumbers = (text: string) =>
  text
    .replaceAll(/[\d.]+/g, "0")
    .replaceAll(/ +/g, " ")
    .trim()

const bundled = ["--bundle", "--platform=node", "--log-level=warning"]
/** Packages that need their own files. Their READMEs say to keep them out of a bundle. */
const external = ["@toolscope/node"]

describe.concurrent("a published package", { timeout: 600_000 }, () => {
  for (const each of packages) {
    const { manifest, name, readme } = each
    const bundling = it.skipIf(hasFramework(each))
    const at = () => packed.get(name)!

    it(`contains what it needs and nothing else: ${name}`, () => {
      const { cwd, files } = at()
      const read = (path: string) => readFileSync(join(dirname(cwd), "node_modules", name, path), "utf8")
      const readAll = (pattern: RegExp) =>
        files.filter((path) => pattern.test(path)).map((path) => [path, read(path)] as const)

      assert.include(files, "README.md")
      assert.strictEqual(read("LICENSE"), readFileSync(join(root, "LICENSE"), "utf8"))
      assert.deepStrictEqual(
        files.filter((path) => /\.tsbuildinfo$|\.test\.|(^|\/)test\//.test(path)),
        []
      )

      const sources = readAll(/\.map$/).flatMap(([path, map]) =>
        (JSON.parse(map) as { readonly sources: ReadonlyArray<string> }).sources.map((source) =>
          posix.join(dirname(path), source)
        )
      )
      assert.includeMembers([...files], sources, "a source map leads to a file that is not packed")

      const declared = [name, ...Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies })]
      const imported = readAll(/^dist\/.*\.(js|d\.ts)$/).flatMap(([, code]) => importsOf(code))
      assert.includeMembers(declared, imported, "a package is imported, but is no dependency")
      const used = [...readme.files.values()].flatMap(importsOf)
      assert.includeMembers([...readme.installs.keys()], used, "the README imports a package that it does not install")
    })

    const range = manifest.peerDependencies?.["effect"] ?? manifest.dependencies?.["effect"]
    if (range !== undefined) {
      it(`accepts the newest effect: ${name}`, () => {
        const path = join(dirname(at().cwd), "node_modules/effect/package.json")
        const { version } = JSON.parse(readFileSync(path, "utf8")) as { readonly version: string }
        assert.isTrue(semver.satisfies(version, range), `${version} is outside ${range}`)
      })
    }

    it(`passes publint: ${name}`, async () => {
      const { all } = await run(tool("publint"), ["run", at().tarball, "--strict"], folder)
      assert.include(all, "All good!")
    })

    it(`passes attw: ${name}`, async () => {
      const entries = at().entries.map((entry) => `.${entry.slice(name.length)}`)
      const args = [at().tarball, "--profile", "esm-only", "--no-definitely-typed", "--entrypoints", ...entries]
      await passes(tool("attw"), args, folder)
    })

    it(`is loaded by require(): ${name}`, () => passes("node", ["entries.cjs"], at().cwd))

    bundling(`is loaded by require() from a bundle: ${name}`, async () => {
      const { cwd } = at()
      await passes(tool("esbuild"), ["entries.cjs", "--outfile=bundle.cjs", ...bundled], cwd)
      await passes("node", ["bundle.cjs"], cwd)
    })

    const { command, output } = readme
    const program = [...readme.files.keys()].findLast((file) => command.includes(file) && !file.endsWith(".json"))!
    const prints = async (file: string) => {
      const { all, out } = await run("sh", ["-c", command.replace(program, file)], at().cwd)
      // a sweep quotes a line of the file that runs, which a bundler ends with a semicolon
      const unbundled = file === program ? out : out.replaceAll(file, program).replaceAll(/;$/gm, "")
      assert.strictEqual(withoutNumbers(unbundled), withoutNumbers(output), all)
    }

    it(`does what its README says: ${name}`, () => prints(program))

    bundling(`does the same bundled by esbuild: ${name}`, async () => {
      // `ai` and others call `require`, which a bundled ES module must create itself.
      const banner = `import { createRequire } from "node:module"; const require = createRequire(import.meta.url)`
      const args = [program, "--format=esm", `--banner:js=${banner}`, "--outfile=esbuild.mjs", ...bundled]
      await passes(tool("esbuild"), [...args, ...external.map((each) => `--external:${each}`)], at().cwd)
      await prints("esbuild.mjs")
    })

    bundling(`does the same bundled by Vite: ${name}`, async () => {
      const { cwd } = at()
      const config = {
        ssr: { noExternal: true, external },
        build: {
          ssr: program,
          outDir: ".",
          emptyOutDir: false,
          rollupOptions: { output: { entryFileNames: "vite.mjs" } }
        }
      }
      writeFileSync(join(cwd, "vite.config.mjs"), `export default ${JSON.stringify(config)}`)
      await passes(tool("vite"), ["build"], cwd)
      await prints("vite.mjs")
    })
  }

  it("runs the examples of its pages beside the newest framework, with their types", async () => {
    const cwd = join(folder, "frameworks")
    assert.isAbove(withFrameworks.length, 3)
    const files = withFrameworks.map(({ code }, i) => (writeFileSync(join(cwd, `page${i}.mts`), code), `page${i}.mts`))
    // one process, because loading a framework takes seconds
    const main = files.map((file) => `await import("./${file}")\nconsole.log("---")\n`).join("")
    writeFileSync(join(cwd, "pages.mjs"), main)
    const { all, out } = await run("node", ["pages.mjs"], cwd)
    assert.strictEqual(out, withFrameworks.map(({ prints = [] }) => [...prints, "---\n"].join("\n")).join(""), all)
    const flags = ["--noEmit", "--strict", "--skipLibCheck", "--module", "nodenext", "--types", "node"]
    await passes("node", [join(root, "node_modules/ts7/bin/tsc"), ...flags, ...files], cwd)
  })

  it("isolates tools in a worker too: @toolscope/node", async () => {
    const { cwd } = packed.get("@toolscope/node")!
    const { files, output } = packages.find(({ name }) => name === "@toolscope/node")!.readme
    writeFileSync(join(cwd, "worker.mjs"), files.get("main.mjs")!.replace("contract:", 'in: "worker", $&'))
    const { all, out } = await run("node", ["worker.mjs"], cwd)
    assert.strictEqual(out, output, all)
  })

  it("says what to do where isolated tools are inside a bundle: @toolscope/node", async () => {
    const { cwd } = packed.get("@toolscope/node")!
    await passes(tool("esbuild"), ["main.mjs", "--format=esm", "--outfile=inside.mjs", ...bundled], cwd)
    const { all } = await run("node", ["inside.mjs"], cwd)
    assert.include(all, "mark @toolscope/node as external")
  })

  const compilers = {
    "5.9": () => join(folder, "tools/node_modules/typescript/bin/tsc"),
    "6": () => join(root, "node_modules/typescript/bin/tsc"),
    "7": () => join(root, "node_modules/ts7/bin/tsc")
  }
  for (const [version, compiler] of Object.entries(compilers)) {
    for (const module of ["nodenext", "preserve"]) {
      it(`has types for TypeScript ${version}, with module ${module}`, async () => {
        const config = {
          compilerOptions: {
            module,
            target: "es2023",
            strict: true,
            noEmit: true,
            checkJs: true,
            skipLibCheck: module !== "nodenext", // takes long, and the declarations are the same
            types: ["node"],
            typeRoots: ["effect4/node_modules/@types"]
          },
          include: ["effect4/*/*.m?s", "effect3/*/*.m?s"],
          exclude: ["**/esbuild.mjs", "**/vite.mjs", "**/inside.mjs", "**/vite.config.mjs"]
        }
        const file = `tsconfig.${version}.${module}.json`
        writeFileSync(join(folder, file), JSON.stringify(config))
        await passes("node", [compiler(), "-p", file], folder)
      })
    }
  }
})
