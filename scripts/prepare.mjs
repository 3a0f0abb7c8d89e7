// The `prepare` script: builds the published packages. In the temporary clone that npm makes for an install from a git
// URL, it then turns the workspace into one package, whose manifest links each of our names to a bundled copy.
//
// - **The copies declare no dependencies**, because npm installs even the development dependencies of a linked folder.
//   The root lists what they need.
// - **The copies are bundled dependencies**, because npm crashes when it updates a package that links to its own
//   plain folders.
import { spawnSync } from "node:child_process"
import fs from "node:fs"
import path from "node:path"
import { bundledName, published, root } from "./workspaces.mjs"

const writeManifest = (folder, manifest, without) => {
  const kept = Object.entries(manifest).filter(([field]) => !without.includes(field))
  fs.writeFileSync(`${folder}/package.json`, `${JSON.stringify(Object.fromEntries(kept), null, 2)}\n`)
}

const bundleCopy = (workspace) => {
  const { folder, manifest } = workspace
  const copy = `node_modules/${bundledName(workspace)}`
  fs.cpSync(folder, copy, { recursive: true, filter: (file) => path.basename(file) !== "node_modules" })
  writeManifest(copy, manifest, ["bin", "dependencies", "devDependencies", "peerDependencies", "peerDependenciesMeta"])
  // npm has already read the path of the command from the committed manifest
  for (const bin of Object.values(manifest.bin ?? {})) {
    const target = path.posix.relative(path.posix.dirname(`${folder}/${bin}`), `${copy}/${bin}`)
    fs.writeFileSync(`${folder}/${bin}`, `#!/usr/bin/env node\nimport "${target}"\n`)
  }
}

const { status } = spawnSync(process.execPath, ["scripts/build.mjs", "--published"], { stdio: "inherit" })
if (status !== 0) process.exit(status ?? 1)

const isTemporaryClone = /[\\/]_cacache[\\/]tmp[\\/]git-clone[^\\/]*$/.test(process.cwd())
if (isTemporaryClone) {
  published.forEach(bundleCopy)
  const copies = Object.fromEntries(published.map((each) => [bundledName(each), each.manifest.version]))
  const dependencies = { ...root.manifest.dependencies, ...copies }
  // without its scripts, npm does not build the package a second time
  writeManifest(".", { ...root.manifest, dependencies }, ["devDependencies", "overrides", "scripts", "workspaces"])
}
