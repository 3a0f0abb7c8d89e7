// Finds out which package manager installs a user's project, and from which folder.
import fs from "node:fs"
import path from "node:path"

const npmLocks = ["package-lock.json", "npm-shrinkwrap.json"]
const otherManagersFiles = ["pnpm-lock.yaml", "bun.lock", "bun.lockb", "yarn.lock", "pnpm-workspace.yaml"]

const readIfExists = (file) => (fs.existsSync(file) ? fs.readFileSync(file, "utf8") : "")

/** A broken manifest counts as empty, because the package manager explains what is wrong with it. */
const readManifest = (folder) => {
  try {
    return JSON.parse(fs.readFileSync(path.join(folder, "package.json"), "utf8")) ?? {}
  } catch {
    return {}
  }
}

/** The list `packages` of a pnpm-workspace.yaml, written with dashes or in brackets. */
const readPnpmMembers = (yaml) => {
  const list = /^["']?packages["']?:(.*(?:\r?\n(?![\w"']).*)*)/m.exec(yaml.replaceAll(/(^|\s)#.*/g, "$1"))?.[1] ?? ""
  const items = list.matchAll(/"([^"]+)"|'([^']+)'|([^\s,[\]-][^\s,[\]]*)/g)
  return [...items].map(([, double, single, plain]) => double ?? single ?? plain)
}

const hasMember = (root, project) => {
  const { workspaces = [] } = readManifest(root)
  const ofPnpm = readPnpmMembers(readIfExists(path.join(root, "pnpm-workspace.yaml")))
  const patterns = [...ofPnpm, ...[workspaces.packages ?? workspaces].flat()]
  const matches = (pattern) => path.matchesGlob(path.join(path.relative(root, project), "x"), path.join(pattern, "x"))
  const isIncluded = patterns.some((pattern) => !pattern.startsWith("!") && matches(pattern))
  const isExcluded = patterns.some((pattern) => pattern.startsWith("!") && matches(pattern.slice(1)))
  return isIncluded && !isExcluded
}

/** The root of the monorepo that lists `project` as a member, or else the project itself. */
export const findRoot = (project) => {
  if (npmLocks.some((name) => fs.existsSync(path.join(project, name)))) return project
  for (let folder = project; folder !== path.dirname(folder); folder = path.dirname(folder))
    if (hasMember(path.dirname(folder), project)) return path.dirname(folder)
  return project
}

/** The file in `folder` that shows a package manager other than npm, if there is one. */
export const findOtherManager = (folder) => {
  const file = otherManagersFiles.find((name) => fs.existsSync(path.join(folder, name)))
  if (file !== undefined) return file
  const { packageManager } = readManifest(folder)
  const hasNpmLock = npmLocks.some((name) => fs.existsSync(path.join(folder, name)))
  return !hasNpmLock && /^(pnpm|yarn|bun)@/.test(packageManager) ? `"packageManager": "${packageManager}"` : undefined
}
