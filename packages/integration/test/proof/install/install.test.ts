/**
 * Every way to install survives a project's life: another install, clean installs in a copy, and an update.
 */
import { afterAll, assert, beforeAll, describe, it } from "@effect/vitest"
import { once } from "node:events"
import { cpSync, existsSync, globSync, readdirSync, readFileSync, renameSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { basename, join } from "node:path"
import { hasNothingUnwanted, runsReadmeOf, testFullInstall } from "../../install/installed.ts"
import { run, succeed, write } from "../../install/project.ts"
import {
  newFolder,
  newProject,
  newRepository,
  packInto,
  projectAfter,
  type Recipes,
  shell,
  vendor
} from "../../install/ways.ts"

const timeout = 1_200_000

/** The first install of each project is an earlier commit of the same version, whose core lacks this file. */
const added = "README.md"

/** Packs the tarballs of that earlier commit. */
const packEarlier = async (cwd: string, only?: string): Promise<Recipes> => {
  const recipes = await packInto(cwd, only)
  await shell(
    `core=$(ls toolscope-core-*.tgz); tar xzf $core; rm package/${added}; tar czf $core package; rm -r package`,
    join(cwd, vendor)
  )
  return recipes
}

const npm = { add: "npm install", clean: ["npm ci", "npm ci --omit=dev"], lockfile: "package-lock.json" }

interface Life {
  readonly update: () => Promise<void>
  readonly manager?: typeof npm
  readonly shell?: typeof shell
  /** The package whose README shows that the project works. */
  readonly uses?: string
}

const testLife = (
  cwd: string,
  { manager = npm, shell: sh = shell, update, uses = "@toolscope/promise" }: Life
): void => {
  const works = async (project: string) => {
    await runsReadmeOf(uses, project)
    hasNothingUnwanted(project, manager.lockfile)
  }
  const downloads = () => readFileSync(join(cwd, manager.lockfile), "utf8").match(/integrity"?:/g)!.length
  const isUpdated = async () => {
    // beside Effect 3, each of these packages may be nested in the one before
    const names = JSON.stringify([uses, "@toolscope/promise", "@toolscope/core"])
    const find = `${names}.reduce((from, name) => require.resolve(name + "/package.json", { paths: [from] }), ".")`
    return existsSync(join((await succeed("node", ["--print", find], cwd)).trim(), "..", added))
  }
  const installsCopy = async (command: string) => {
    const copy = join(newFolder(), "copy")
    cpSync(cwd, copy, { recursive: true, filter: (path) => basename(path) !== "node_modules" })
    // another machine has no path that leads to the original
    renameSync(cwd, `${cwd}.away`)
    await sh(command, copy).finally(() => renameSync(`${cwd}.away`, cwd))
    await works(copy)
  }

  it("another install adds only its own package", async () => {
    const before = downloads()
    await sh(`${manager.add} is-number@7.0.0`, cwd)
    assert.strictEqual(downloads(), before + 1)
    await works(cwd)
  })

  it(`a fresh copy installs with ${manager.clean[0]}`, () => installsCopy(manager.clean[0]!))

  it("an update brings the later commit", async () => {
    assert.isFalse(await isUpdated())
    await update()
    assert.isTrue(await isUpdated())
    await works(cwd)
  })

  it(`a fresh copy then installs with ${manager.clean[1]}`, () => installsCopy(manager.clean[1]!))
}

describe("from the tarballs, with npm", { timeout }, () => {
  const cwd = newProject()
  beforeAll(async () => shell((await packEarlier(cwd)).npm, cwd), timeout)
  testLife(cwd, { update: async () => shell((await packInto(cwd)).npm, cwd) })

  it("an update to another version replaces all packages", async () => {
    const versionOf = (name: string) =>
      (JSON.parse(readFileSync(join(cwd, "node_modules", name, "package.json"), "utf8")) as { version: string }).version
    // a dependency may have the same version as we do
    const renumber = `sed -E -i.old '/"version"|toolscope/s/"${versionOf("toolscope")}"/"99.0.0"/' package/package.json`
    await shell(
      `for t in *.tgz; do tar xzf $t; ${renumber}; tar czf next-$t package; rm -r $t package; done`,
      join(cwd, vendor)
    )
    await shell(`npm install './${vendor}'/*.tgz`, cwd)
    assert.deepStrictEqual(["toolscope", "@toolscope/core"].map(versionOf), ["99.0.0", "99.0.0"])
    await runsReadmeOf("@toolscope/promise", cwd)
  })
})

describe("from the tarballs, beside Effect 3", { timeout }, () => {
  const cwd = newProject()
  beforeAll(async () => shell((await packEarlier(cwd, "effect3")).onEffect3!, cwd), timeout)
  testLife(cwd, {
    uses: "@toolscope/effect3",
    update: async () => shell((await packInto(cwd, "effect3")).onEffect3!, cwd)
  })
})

describe("from the tarballs, with pnpm", { timeout }, () => {
  const cwd = newProject()
  const asked: Array<string> = []
  const registry = createServer((request, response) => {
    asked.push(request.url!)
    response.writeHead(404).end()
  })
  let bin: string
  const sh = (commands: string, project: string) => shell(`PATH='${bin}':$PATH\n${commands}`, project)
  const watch = (project: string) =>
    write(project, [[".npmrc", `@toolscope:registry=http://127.0.0.1:${(registry.address() as AddressInfo).port}/`]])
  const follow = ({ pnpm, pnpmWorkspace }: Recipes, project: string) => {
    watch(project)
    write(project, [["pnpm-workspace.yaml", pnpmWorkspace]])
    return sh(`${pnpm.trim()} effect`, project)
  }
  beforeAll(async () => {
    await once(registry.listen(0, "127.0.0.1"), "listening")
    bin = join(await projectAfter("npm install pnpm@12.31.0"), "node_modules/.bin")
    await follow(await packEarlier(cwd), cwd)
  }, timeout)
  afterAll(() => void registry.close())

  const clean = ["pnpm install --frozen-lockfile", "pnpm install --frozen-lockfile --prod"]
  const manager = { add: "pnpm add", clean, lockfile: "pnpm-lock.yaml" }
  it("the project has one core and one Effect", () => {
    assert.lengthOf(globSync("node_modules/.pnpm/{@toolscope+core,effect}@*", { cwd }), 2)
  })
  testFullInstall(cwd, manager.lockfile)
  testLife(cwd, { manager, shell: sh, update: async () => follow(await packInto(cwd), cwd) })

  it("a part installs without its optional peers", async () => {
    const project = newProject()
    await follow(await packInto(project, "agent"), project)
    await runsReadmeOf("@toolscope/agent", project)
  })

  it("pnpm asks the registry for a name of ours only without the overrides", async () => {
    assert.deepStrictEqual(asked, [])
    const project = newProject()
    watch(project)
    await run(join(bin, "pnpm"), ["add", ...globSync(join(cwd, vendor, "toolscope-agent-*"))], project)
    assert.isNotEmpty(asked)
  })
})

describe("from the tarballs, in part", { timeout }, () => {
  const installed = (cwd: string, scope = "") => readdirSync(join(cwd, "node_modules", scope))

  it("the core comes alone, and stays when another part is added", async () => {
    const cwd = newProject()
    await shell((await packInto(cwd, "core")).npm, cwd)
    assert.deepStrictEqual(installed(cwd, "@toolscope"), ["core"])
    await runsReadmeOf("@toolscope/core", cwd)
    await packInto(cwd, "support")
    assert.lengthOf(readdirSync(join(cwd, vendor)), 2)
  })

  it("the command installs beside a pinned Effect, if its client for models is pinned too", async () => {
    const cwd = newProject()
    const parts = ["platform-node", "platform-node-shared", "sql-sqlite-node", "ai-openai-compat"]
    await shell(`npm install --save-exact effect@4.2.3 ${parts.map((name) => `@effect/${name}@4.2.3`).join(" ")}`, cwd)
    await shell((await packInto(cwd, "cli")).npm, cwd)
    assert.notMatch(await succeed("npm", ["ls", "effect"], cwd), /effect@(?!4\.2\.3\b)/)
    assert.include(await succeed("npx", ["--no-install", "toolscope", "agent", "--help"], cwd), "--model")
  })

  it("chats come without the command, MCP and the compiler", async () => {
    const cwd = newProject()
    await shell(`${(await packInto(cwd, "ai-sdk")).npm.trim()} ai zod`, cwd)
    for (const name of ["toolscope", "@modelcontextprotocol", "typescript"]) assert.notInclude(installed(cwd), name)
    await succeed("node", ["--eval", 'require("@toolscope/ai-sdk/chat")'], cwd)
    await runsReadmeOf("@toolscope/ai-sdk", cwd)
  })
})

describe("from a git URL", { timeout }, () => {
  const cwd = newProject()
  const { commit, install } = newRepository()
  beforeAll(async () => {
    await commit(`packages/core/${added}`)
    await shell(install, cwd)
  }, timeout)
  testFullInstall(cwd)
  testLife(cwd, { update: () => commit().then(() => shell("npm update toolscope-workspace", cwd)) })
})
