/**
 * The commands of install.md work as printed on each major version of npm, and in a monorepo of pnpm.
 */
import { assert, beforeAll, describe, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { runsReadmeOf } from "../../install/installed.ts"
import { root } from "../../install/packages.ts"
import { run, succeed, write } from "../../install/project.ts"
import { commandsOf, newProject, newRepository, packInto, projectAfter, shell } from "../../install/ways.ts"

const timeout = 1_200_000

/** Returns the line of a script that puts this package's programs first on the path. */
const fetchManager = async (name: string): Promise<string> =>
  `PATH='${await projectAfter(`npm install ${name}`)}/node_modules/.bin':$PATH`

describe.each(["11.19.1", "12.2.3"])("on npm %s", { timeout }, (version) => {
  let useNpm: string
  beforeAll(async () => {
    useNpm = await fetchManager(`npm@${version}`)
    assert.strictEqual(await succeed("sh", ["-c", `${useNpm}; npm --version`], root), `${version}\n`)
  }, timeout)

  it("the one command installs the tarballs, and names each step", async () => {
    const cwd = newProject()
    const command = commandsOf("From tarballs").trim().replace("/PATH/TO/CLONE", `'${root}'`)
    const { all, isOk } = await run("sh", ["-c", `${useNpm}; ${command} --only promise`], cwd)
    assert.isTrue(isOk, all)
    assert.deepStrictEqual(all.match(/(?<=^toolscope: )\w+/gm), ["Building", "Packing", "Installing", "Installed"])
    await shell(`${useNpm}; npm ci; npm install zod`, cwd)
    await runsReadmeOf("@toolscope/core", cwd)
  })
})

// install.test.ts follows this way through a project's life, on the npm that runs the tests
it("npm 12 installs from a git URL, and again with npm ci", { timeout }, async () => {
  const cwd = newProject()
  const { commit, install } = newRepository()
  await commit()
  await shell(`${await fetchManager("npm@12.2.3")}\n${install}\nnpm ci`, cwd)
  await runsReadmeOf("@toolscope/promise", cwd)
})

it("a member of a pnpm monorepo installs by the printed lines", { timeout }, async () => {
  const monorepo = newProject()
  const member = join(monorepo, "apps/shop")
  const settings = join(monorepo, "pnpm-workspace.yaml")
  write(member, [["package.json", '{ "name": "shop", "type": "module" }']])
  write(monorepo, [["pnpm-workspace.yaml", "packages:\n  - apps/*\n"]])
  const { pnpm, pnpmWorkspace } = await packInto(member, "agent")
  write(monorepo, [["pnpm-workspace.yaml", readFileSync(settings, "utf8") + pnpmWorkspace]])
  await shell(`${await fetchManager("pnpm@12.31.0")}\n${pnpm.trim()} effect@~4.2.3`, member)
  await runsReadmeOf("@toolscope/agent", member)
})
