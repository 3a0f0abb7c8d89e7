/**
 * Empty projects outside the workspace, with the packed packages installed as their READMEs describe.
 */
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import { execFile } from "node:child_process"
import { globSync, mkdirSync, mkdtempSync, writeFileSync } from "node:fs"
import { availableParallelism, tmpdir } from "node:os"
import { delimiter, dirname, join } from "node:path"
import { entriesOf, type Package, packages, root } from "./packages.ts"

/** The tools that check the packages. They are pinned here, so that `npm ci` need not install them. */
const tools = {
  "@arethetypeswrong/cli": "0.18.5",
  esbuild: "0.28.2",
  publint: "0.3.25",
  typescript: "5.9.3",
  vite: "8.4.4"
}

export interface Packed {
  readonly tarball: string
  /** Paths inside the package. */
  readonly files: ReadonlyArray<string>
  /** The project in which it is installed, with the files of its README. */
  readonly cwd: string
  readonly entries: ReadonlyArray<string>
}

const cores = Semaphore.makeUnsafe(availableParallelism())

/** Runs a command when a core is free, with the Node that runs this test. */
export const run = (command: string, args: ReadonlyArray<string>, cwd: string) =>
  Effect.runPromise(
    cores.withPermits(1)(
      Effect.promise(
        () =>
          new Promise<{ readonly isOk: boolean; readonly out: string; readonly all: string }>((resolve) => {
            // an inner npm would pass on the agent of the outer one, which names another Node
            const { NODE_ENV: _, npm_config_user_agent: __, ...env } = process.env
            const PATH = [dirname(process.execPath), env["PATH"]].join(delimiter)
            const options = { cwd, env: { ...env, PATH, NO_COLOR: "1", FORCE_COLOR: "0" }, maxBuffer: 1e8 }
            execFile(command, args, options, (error, out, err) => {
              resolve({ isOk: error === null, out, all: `$ ${command} ${args.join(" ")}\n${out}${err}` })
            })
          })
      )
    )
  )

export const succeed = async (command: string, args: ReadonlyArray<string>, cwd: string): Promise<string> => {
  const { all, isOk, out } = await run(command, args, cwd)
  if (!isOk) throw new Error(all)
  return out
}

export const write = (folder: string, files: Iterable<readonly [name: string, text: string]>): void => {
  mkdirSync(folder, { recursive: true })
  for (const [name, text] of files) writeFileSync(join(folder, name), text)
}

/** Builds, packs and installs everything. Other packages come in their newest version, as for a new user. */
export const install = async (): Promise<{ readonly folder: string; readonly packed: ReadonlyMap<string, Packed> }> => {
  const folder = mkdtempSync(join(tmpdir(), "toolscope-published-"))
  await succeed("node", ["scripts/pack.mjs", join(folder, "tarballs")], root)
  const contents = await Promise.all(
    packages.map(async ({ name }) => {
      const [filename] = globSync(`tarballs/**/${name.replace("@", "").replace("/", "-")}-[0-9]*.tgz`, { cwd: folder })
      const listed = await succeed("tar", ["-tzf", filename!], folder)
      return { name, filename: filename!, paths: listed.match(/(?<=^package\/).+/gm)! }
    })
  )
  const tarballs = Object.fromEntries(contents.map(({ filename, name }) => [name, `file:${join(folder, filename)}`]))

  const installIn = async (name: string, members: ReadonlyArray<Package>, overrides: object): Promise<string> => {
    const cwd = join(folder, name)
    const installs = members.flatMap(({ readme }) => [...readme.installs])
    const dependencies = Object.fromEntries(installs.map(([each, version]) => [each, tarballs[each] ?? version]))
    // the READMEs name the range that is accepted today
    if ("effect" in overrides) dependencies.effect = "latest"
    const devDependencies = { "@types/json-schema": "latest", "@types/node": "26" }
    write(cwd, [["package.json", JSON.stringify({ dependencies, devDependencies, overrides })]])
    await succeed("npm", ["install", "--strict-peer-deps", ...quiet], cwd)
    return cwd
  }
  const onEffect3 = packages.filter(isOnEffect3)
  const onEffect4 = packages.filter((each) => !onEffect3.includes(each) && !hasFramework(each))
  const others = Object.fromEntries(onEffect4.map((each) => [each.name, tarballs[each.name]]))
  const [effect4, effect3, frameworks] = await Promise.all([
    // Forces the newest `effect` even on packages that do not accept it yet. The tests show if they could.
    installIn("effect4", onEffect4, { effect: "$effect" }),
    // their dependencies are not in the registry yet
    installIn("effect3", onEffect3, others),
    installIn("frameworks", packages.filter(hasFramework), tarballs),
    (async () => {
      write(join(folder, "tools"), [["package.json", JSON.stringify({ dependencies: tools })]])
      await succeed("npm", ["install", ...quiet], join(folder, "tools"))
    })()
  ])

  const packed = contents.map(({ filename, name, paths }) => {
    const each = packages.find((one) => one.name === name)!
    const entries = entriesOf(each, paths)
    const cwd = join(isOnEffect3(each) ? effect3 : hasFramework(each) ? frameworks : effect4, each.folder)
    write(cwd, [
      ...each.readme.files,
      ["entries.cjs", entries.map((entry) => `require(${JSON.stringify(entry)})\n`).join("")],
      ["entries.mts", entries.map((entry, i) => `export * as _${i} from ${JSON.stringify(entry)}\n`).join("")]
    ])
    return [name, { tarball: join(folder, filename), files: paths, cwd, entries }] as const
  })
  return { folder, packed: new Map(packed) }
}

/** These frameworks are too large to bundle, and to check with every compiler, so their adapters get a project of their own. */
export const hasFramework = ({ folder }: Package): boolean => ["langgraph", "openai-agents", "adk"].includes(folder)

const isOnEffect3 = ({ manifest }: Package) => manifest.peerDependencies?.["effect"]?.startsWith("^3") === true

const quiet = ["--no-audit", "--no-fund", "--ignore-scripts", "--loglevel=error"]
