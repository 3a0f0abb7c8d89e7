// `npm run tarballs [-- FOLDER]`: builds and packs every published package into FOLDER (default `tarballs`), and prints
// the commands that install them.
import { execFileSync } from "node:child_process"
import fs from "node:fs"
import path from "node:path"
import { isOnEffect3, published } from "./workspaces.mjs"

const folder =
  process.argv[2] === undefined ? path.resolve("tarballs") : path.resolve(process.env.INIT_CWD ?? ".", process.argv[2])
const quoted = (text) => (/^[\w@./:=-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`)

/** Returns the tarballs by the names of their packages. */
const pack = (packages, into) => {
  fs.mkdirSync(into, { recursive: true })
  // `*.tgz` must not also match an earlier version
  for (const old of fs.globSync("toolscope-*.tgz", { cwd: into })) fs.rmSync(path.join(into, old))
  const args = ["pack", "--json", "--pack-destination", into, ...packages.flatMap((each) => ["-w", each.folder])]
  const npm = process.env.npm_execpath === undefined ? ["npm"] : [process.execPath, process.env.npm_execpath]
  const packed = JSON.parse(execFileSync(npm[0], [...npm.slice(1), ...args], { encoding: "utf8", maxBuffer: 1e8 }))
  return new Map(packed.map(({ filename, name }) => [name, path.join(into, filename)]))
}

execFileSync(process.execPath, ["scripts/build.mjs", "--published"], { stdio: "inherit" })
const tarballs = pack(
  published.filter((each) => !isOnEffect3(each)),
  folder
)
const onEffect3 = pack(published.filter(isOnEffect3), path.join(folder, "effect3"))

const needs = (name) =>
  Object.keys(published.find(({ manifest }) => manifest.name === name).manifest.dependencies ?? {})
    .filter((each) => tarballs.has(each))
    .flatMap((each) => [each, ...needs(each)])
// an override, unlike a dependency, lets npm nest a package together with its Effect 4
const overrides = [...new Set([...onEffect3.keys()].flatMap(needs))].map(
  (name) => `overrides.${name}=file:${tarballs.get(name)}`
)

console.log(`Packed ${tarballs.size + onEffect3.size} packages. In your project, run:

  npm install ${quoted(folder)}/*.tgz

In a project on Effect 3, run instead:

  npm pkg set ${overrides.map(quoted).join(" ")}
  npm install ${[...onEffect3.values()].map(quoted).join(" ")} effect@3`)
