/**
 * The checks of a project that has installed Toolscope, in whichever way.
 */
import { assert, it } from "@effect/vitest"
import { existsSync, globSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { entriesOf, packages, root } from "./packages.ts"
import { succeed, write } from "./project.ts"

/** The README's programs with their output. */
const examples = [
  ...readFileSync(join(root, "README.md"), "utf8").matchAll(/^```ts\n([\s\S]*?)^```(?:\s*^```text\n([\s\S]*?)^```)?/gm)
].map(([, code, output]) => ({
  code: code!,
  output: output ?? [...code!.matchAll(/\/\/ => (.*)/g)].map(([, line]) => `${line}\n`).join("")
}))
const readmeOf = (name: string) => packages.find((each) => each.name === name)!.readme

/** An adapter for a framework loads only once the user has installed that framework. */
const standAlone = packages.filter(({ manifest }) =>
  Object.entries(manifest.peerDependencies ?? {}).every(
    ([name, range]) => /^@?effect\b|^@toolscope\/|^@ai-sdk\/provider$/.test(name) && !range.startsWith("^3")
  )
)

export const runsReadmeOf = async (name: string, cwd: string): Promise<void> => {
  const { command, files, output } = readmeOf(name)
  write(cwd, files)
  assert.strictEqual(await succeed("sh", ["-c", command], cwd), output)
}

/** Reads the lockfile, which also names nested packages. */
export const hasNothingUnwanted = (cwd: string, lockfile = "package-lock.json"): void => {
  const locked = readFileSync(join(cwd, lockfile), "utf8")
  const names = [...locked.matchAll(/node_modules\/((?:@[^/"]+\/)?[^/"]+)": |^ {2}'?(@?[^@\s]+)@/gm)].map(
    ([, npm, pnpm]) => npm ?? pnpm
  )
  assert.include(names, "effect")
  const unwanted = [
    "ai",
    "@effect/sql-pg",
    "@modelcontextprotocol/sdk",
    "playwright-core",
    "react",
    "rolldown",
    "vitest"
  ]
  assert.deepStrictEqual(
    unwanted.filter((name) => names.includes(name)),
    []
  )
}

/** The links in the pages of the installed packages that leave their package, or lead nowhere. */
export const listBrokenLinks = (cwd: string): ReadonlyArray<string> =>
  packages.flatMap(({ name }) => {
    const folder = join(cwd, "node_modules", name)
    return globSync(["*.md", "{docs,rules}/*.md"], { cwd: folder }).flatMap((page) => {
      const prose = readFileSync(join(folder, page), "utf8").replaceAll(/^ *```[\s\S]*?^ *```/gm, "")
      const targets = [...prose.matchAll(/\]\(([^)\s#:]+)[#)]/g)].map(([, link]) => join(dirname(page), link!))
      return targets
        .filter((path) => path.startsWith("..") || !existsSync(join(folder, path)))
        .map((path) => `${name}/${page}: ${path}`)
    })
  })

/** Declares the tests of a project with all packages. */
export const testFullInstall = (cwd: string, lockfile?: string): void => {
  it("the README's examples print their output", async () => {
    assert.isAbove(examples.length, 1)
    for (const { code, output } of examples) {
      write(cwd, [["example.mts", code]])
      assert.strictEqual(await succeed("node", ["example.mts"], cwd), output)
    }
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
    const entries = standAlone
      .flatMap((each) => entriesOf(each, []))
      .filter((entry) => entry !== "@toolscope/testing/chat") // needs `ai`
    const imports = entries.map((entry, i) => `export * as _${i} from "${entry}"\n`)
    const typed = `import { Plan } from "@toolscope/core"\n// @ts-expect-error the types are known\nexport const text: string = Plan.all\n`
    write(cwd, [["entries.mts", [...imports, typed].join("")]])
    await succeed("node", ["entries.mts"], cwd)
    const flags = ["--noEmit", "--strict", "--skipLibCheck", "--module", "nodenext"]
    await succeed("node", [join(root, "node_modules/ts7/bin/tsc"), ...flags, "entries.mts"], cwd)
  })

  it("the project has no Node binary, no framework and none of our development dependencies", () => {
    hasNothingUnwanted(cwd, lockfile)
  })
}
