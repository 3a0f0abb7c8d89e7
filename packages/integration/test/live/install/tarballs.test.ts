/**
 * `npm run tarballs -- --install` refuses before it builds. `examples/test/proof/starter.test.ts` runs it whole.
 */
import { assert, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import { readdirSync } from "node:fs"
import { join } from "node:path"
import { root } from "../../install/packages.ts"
import { write } from "../../install/project.ts"
import { newFolder } from "../../install/ways.ts"

const installIn = (project: string, args: ReadonlyArray<string>, node = process.versions.node) => {
  const env = { ...process.env, INIT_CWD: project }
  const pretend = `data:text/javascript,Object.defineProperty(process.versions, "node", { value: "${node}" })`
  const command = ["--import", pretend, "scripts/tarballs.mjs", ...args, "--install"]
  return spawnSync(process.execPath, command, { cwd: root, env, encoding: "utf8" })
}

it.each([
  ["an old Node", ["vendor"], "24.21.0", "install a newer one"],
  ["no folder", [], "26.1.0", "name a folder in it"],
  ["a folder outside the project", ["../vendor"], "26.1.0", "name a folder in it"],
  ["Effect 3", ["vendor", "--only", "effect3"], "26.1.0", "on Effect 3, leave out --install"],
  ["a project of pnpm", ["vendor"], "26.1.0", "your project has pnpm-lock.yaml"]
])("says what to do about %s, and changes nothing", (_, args, node, advice) => {
  const project = newFolder()
  write(project, [["pnpm-lock.yaml", ""]])
  const { status, stderr } = installIn(project, args, node)
  assert.include(stderr, advice)
  assert.deepStrictEqual([status !== 0, readdirSync(project)], [true, ["pnpm-lock.yaml"]])
})

/** Returns the folder `apps/shop` of a new repository, whose root has these files. */
const newMember = (files: Record<string, string>): string => {
  const repository = newFolder()
  write(repository, Object.entries(files))
  write(join(repository, "apps/shop"), [["package.json", "{}"]])
  return join(repository, "apps/shop")
}

it.each<[string, Record<string, string>]>([
  [
    "pnpm-lock.yaml",
    { "pnpm-lock.yaml": "", "pnpm-workspace.yaml": "packages:\n  # ours\n  - libs/*\n  - 'apps/*'\n" }
  ],
  ["pnpm-workspace.yaml", { "pnpm-workspace.yaml": 'catalog: {}\r\npackages: [libs, "./apps/**"]\r\n' }],
  ["yarn.lock", { "yarn.lock": "", "package.json": '{ "workspaces": { "packages": ["apps/*"] } }' }],
  ["bun.lock", { "bun.lock": "", "package.json": '{ "workspaces": ["apps/shop/"] }' }],
  ['"packageManager"', { "package.json": '{ "workspaces": ["apps/*"], "packageManager": "yarn@4.1.0" }' }]
])("finds %s in the root of a monorepo, and changes nothing", (sign, files) => {
  const project = newMember(files)
  const { status, stderr } = installIn(project, ["vendor"])
  assert.include(stderr, `your monorepo ${join(project, "../..")} has ${sign}`)
  assert.deepStrictEqual([status, readdirSync(project)], [2, ["package.json"]])
})

it.each<[string, Record<string, string>, string?]>([
  ["a stray lockfile", { "yarn.lock": "" }],
  ["a monorepo that lists other folders", { "pnpm-workspace.yaml": "packages:\n- libs/*\nignored:\n- apps/*\n" }],
  ["a monorepo that excludes it", { "pnpm-workspace.yaml": "packages:\n  - apps/*\n  - '!apps/shop'\n" }],
  ["a monorepo, with its own lockfile", { "pnpm-workspace.yaml": "packages: [apps/*]" }, "package-lock.json"]
])("a project below %s is a project of its own", (_, files, lockfile) => {
  const project = newMember(files)
  if (lockfile !== undefined) write(project, [[lockfile, "{}"]])
  const code = 'import { findRoot } from "./scripts/project.mjs"; process.stdout.write(findRoot(process.argv[1]))'
  const { stdout } = spawnSync(process.execPath, ["--eval", code, project], { cwd: root, encoding: "utf8" })
  assert.strictEqual(stdout, project)
})
