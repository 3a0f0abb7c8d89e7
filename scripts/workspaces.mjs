// The manifests of the repository. Scripts run from its root.
import fs from "node:fs"
import path from "node:path"
import "./check-node.mjs"

const read = (folder) => ({ folder, manifest: JSON.parse(fs.readFileSync(`${folder}/package.json`, "utf8")) })

export const root = read(".")

export const workspaces = fs
  .globSync(root.manifest.workspaces.map((pattern) => `${pattern}/package.json`))
  .map((file) => path.dirname(file).replaceAll(path.sep, "/"))
  .sort()
  .map(read)

export const published = workspaces.filter(({ manifest }) => manifest.private !== true)

/** A project has one `effect`, so these packages cannot be installed beside the others. */
export const isOnEffect3 = ({ manifest }) => manifest.peerDependencies?.effect?.startsWith("^3") === true

/** The name of a package's copy in an install from git: see `prepare.mjs`. */
export const bundledName = ({ folder }) => `@toolscope/bundled-${path.basename(folder)}`
