// `npm run manifests`: derives what the manifests repeat. With `--check`, only says which files are out of date.
//
// - Every package has the version of the root, and depends on that version of its siblings.
// - Each module in `src/internal/shared` is exported by name, because publint takes `./internal/*` to hide a pattern.
// - The root is what a user installs from a git URL. The root links each package to the copy that `prepare.mjs` bundles,
//   and lists their dependencies. In a checkout, the workspaces take the place of those links.
import fs from "node:fs"
import { basename } from "node:path"
import semver from "semver"
import { bundledName, isOnEffect3, published, root, workspaces } from "./workspaces.mjs"

const { version } = root.manifest
const isSibling = (name) => workspaces.some(({ manifest }) => manifest.name === name)
const sorted = (entries) => Object.fromEntries(entries.toSorted(([a], [b]) => a.localeCompare(b, "en")))

const withVersion = (manifest) => {
  const copy = structuredClone(manifest)
  if ("version" in copy) copy.version = version
  for (const field of ["dependencies", "devDependencies"])
    for (const name of Object.keys(copy[field] ?? {}).filter(isSibling)) copy[field][name] = version
  // npm refuses an update of all packages if their peers name one version
  for (const name of Object.keys(copy.peerDependencies ?? {}).filter(isSibling)) copy.peerDependencies[name] = "*"
  return copy
}

const withShared = (folder, manifest) => {
  const names = fs.globSync("src/internal/shared/*.ts", { cwd: folder }).map((path) => basename(path, ".ts"))
  if (names.length === 0) return manifest
  const shared = names.toSorted().map((name) => {
    const [source, built] = [`./src/internal/shared/${name}`, `./dist/internal/shared/${name}`]
    return [
      `./internal/shared/${name}`,
      { "@toolscope/source": `${source}.ts`, types: `${built}.d.ts`, default: `${built}.js` }
    ]
  })
  const own = Object.entries(manifest.exports).filter(([path]) => !path.startsWith("./internal/shared/"))
  return { ...manifest, exports: Object.fromEntries([...own, ...shared]) }
}

/** For each third-party package in this field, the range that satisfies all our packages. */
const rangesIn = (field) => {
  const wishes = published
    .filter((each) => !isOnEffect3(each))
    .flatMap(({ manifest }) => Object.entries(manifest[field] ?? {}))
    .filter(([name]) => !isSibling(name))
  return [...Map.groupBy(wishes, ([name]) => name)].map(([name, entries]) => {
    const ranges = entries.map(([, range]) => range)
    const narrowest = ranges.find((range) => ranges.every((other) => semver.subset(range, other)))
    if (narrowest === undefined)
      throw new Error(`the packages need ${name} in ${ranges.join(", ")}: choose one version`)
    return [name, narrowest]
  })
}

/** Everybody needs Effect. Frameworks and database drivers are the user's choice. */
const isRequired = (name) =>
  (name === "effect" || name.startsWith("@effect/")) &&
  published.some(
    ({ manifest }) => manifest.peerDependencies?.[name] && !manifest.peerDependenciesMeta?.[name]?.optional
  )

const rootManifest = () => {
  const peers = rangesIn("peerDependencies")
  const links = published.map((each) => [each.manifest.name, `file:node_modules/${bundledName(each)}`])
  const others = rangesIn("dependencies").filter(([name]) => !isRequired(name))
  return {
    ...root.manifest,
    bundleDependencies: published.map(bundledName),
    dependencies: sorted([...links, ...others]),
    peerDependencies: sorted(peers),
    peerDependenciesMeta: sorted(
      peers.filter(([name]) => !isRequired(name)).map(([name]) => [name, { optional: true }])
    )
  }
}

const json = (value) => `${JSON.stringify(value, null, 2)}\n`
// the linter loads the plugin from its sources before anything is built, so it cannot import the version
const versionFiles = ["packages/support/src/version.ts", "packages/lint/src/internal/plugin.ts"]
const wanted = [
  ["package.json", json(rootManifest())],
  ...workspaces.map(({ folder, manifest }) => [
    `${folder}/package.json`,
    json(withShared(folder, withVersion(manifest)))
  ]),
  ...versionFiles.map((path) => [path, fs.readFileSync(path, "utf8").replace(/"\d+\.\d+\.\d.*?"/, `"${version}"`)])
]
const stale = wanted.filter(([path, text]) => fs.readFileSync(path, "utf8") !== text)
const names = stale.map(([path]) => path).join(", ")

if (stale.length > 0 && process.argv.includes("--check")) {
  console.error(`out of date: ${names}. Run \`npm run manifests\`, then \`npm install\``)
  process.exitCode = 1
} else if (stale.length > 0) {
  for (const [path, text] of stale) fs.writeFileSync(path, text)
  console.log(`updated ${names}. Run \`npm install\` to update the lockfile`)
}
