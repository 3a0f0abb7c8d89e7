/**
 * The packages that we publish, and the steps that their READMEs give a new user.
 */
import { globSync, existsSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { fileURLToPath } from "node:url"

export const root = fileURLToPath(new URL("../../../../", import.meta.url))

export interface Package {
  readonly name: string
  /** Its folder in `packages/`. */
  readonly folder: string
  readonly manifest: {
    readonly private?: boolean
    readonly exports: { readonly [path: string]: unknown }
    readonly dependencies?: { readonly [name: string]: string }
    readonly peerDependencies?: { readonly [name: string]: string }
  }
  readonly readme: Readme
}

export interface Readme {
  /** Versions, by the names after `npm install`, and after the `--only` of its tarballs. */
  readonly installs: ReadonlyMap<string, string>
  /** The files that the README says to save, by name. */
  readonly files: ReadonlyMap<string, string>
  /** The command to run, and its output. */
  readonly command: string
  readonly output: string
}

/** The packages that a module or a declaration file imports. */
export const importsOf = (code: string): ReadonlyArray<string> =>
  [...code.matchAll(/^(?:import|export)\b[^"';]*\bfrom "([^"]+)"|^import "([^"]+)"|\bimport\("([^"]+)"\)/gm)]
    .map(([, from, bare, dynamic]) => from ?? bare ?? dynamic!)
    .filter((path) => !/^(\.|#|node:)/.test(path))
    .map((path) => path.split("/", path.startsWith("@") ? 2 : 1).join("/"))

const readManifest = (folder: string) =>
  JSON.parse(readFileSync(join(root, "packages", folder, "package.json"), "utf8")) as Package["manifest"] & {
    name: string
  }

const readReadme = (path: string): Readme => {
  const text = existsSync(path) ? readFileSync(path, "utf8") : ""
  const [, installs = ""] = /^npm install (.*)$/m.exec(text) ?? []
  const [, command = "", output = ""] = /^```console\n\$ (.*)\n([\s\S]*?)^```$/m.exec(text) ?? []
  const files = [...text.matchAll(/`([\w-]+\.\w+)`:\n\n```(?:ts|json)\n([\s\S]*?)^```$/gm)]
  const [, only, installsTarballs] = /run tarballs .*--only (\S+)( --install)?$/m.exec(text) ?? []
  const ours = (only?.split(",") ?? []).map((folder) => readManifest(folder).name)
  return {
    installs: new Map(
      [...(installsTarballs === undefined ? [] : ours), ...installs.split(" ")]
        .flatMap((word) => (word.endsWith("/*.tgz") ? ours : word))
        .flatMap((word) => {
          const [, name, version = "latest"] = /^([^-].*?)(?:@([^/]+))?$/.exec(word) ?? []
          // the READMEs name one minor of Effect, but the tests must notice the next
          return name === undefined ? [] : [[name, version.startsWith("~") ? "latest" : version] as const]
        })
    ),
    files: new Map(files.map(([, name, code]) => [name!, code!])),
    command,
    output
  }
}

export const packages: ReadonlyArray<Package> = globSync("*/package.json", { cwd: join(root, "packages") })
  .map(dirname)
  .toSorted()
  .map((folder) => {
    const manifest = readManifest(folder)
    return { name: manifest.name, folder, manifest, readme: readReadme(join(root, "packages", folder, "README.md")) }
  })
  .filter(({ manifest }) => manifest.private !== true)

/** All paths to import, such as `@toolscope/core/Plan`. */
export const entriesOf = ({ manifest, name }: Package, files: ReadonlyArray<string>): ReadonlyArray<string> =>
  Object.keys(manifest.exports).flatMap((path) => {
    if (path === "./package.json" || path.startsWith("./internal/") || manifest.exports[path] === null) return []
    if (path !== "./*") return [name + path.slice(1)]
    const modules = files.flatMap((file) => /^dist\/(\w+)\.js$/.exec(file)?.[1] ?? [])
    return modules.filter((module) => module !== "index").map((module) => `${name}/${module}`)
  })
