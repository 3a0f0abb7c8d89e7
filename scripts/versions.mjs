// `.ci/versions [oldest|newest]`: runs a sample of tests on the oldest and the newest version that each package allows of Effect
// and of its framework. Each round installs its versions beside a copy of the repository.
import { spawnSync } from "node:child_process"
import fs from "node:fs"
import { join } from "node:path"
import semver from "semver"
import { makeCopy } from "../packages/proof/mutants/copy.mjs"
import { samples, testsOfSample } from "./versionSamples.ts"
import { published } from "./workspaces.mjs"

const peersOf = (name) => published.find(({ folder }) => folder === `packages/${name}`).manifest.peerDependencies
const oldest = (range) => semver.minVersion(range).version
const newest = (range) => range

/** No package of ours needs `langchain`, but the middleware's tests do. Later versions refuse our oldest `@langchain/core`. */
const langchainRange = "^1.6.7"

/** The other packages can be installed only beside `durable`. */
const effectOf = (name) => peersOf(["core", "agent", "testing"].includes(name) ? name : "durable").effect

const frameworksOf = (name, pick) =>
  Object.entries(peersOf(name)).flatMap(([peer, range]) => {
    if (name === "effect3") return `effect3@npm:effect@${pick(range)}`
    return range === "*" || /^@?effect/.test(peer) ? [] : `${peer}@${pick(range)}`
  })

const served = (range) => {
  const { stdout } = spawnSync("npm", ["view", `effect@${range}`, "version", "--json"], { encoding: "utf8" })
  return semver.maxSatisfying([JSON.parse(stdout)].flat(), range)
}

const link = (from, to) => {
  if (!fs.existsSync(from)) return
  fs.rmSync(to, { force: true })
  fs.symlinkSync(from, to)
}

const passes = (pick, effect, names) => {
  const { path, remove } = makeCopy("versions")
  const run = (cwd, command, ...args) => spawnSync(command, args, { cwd, stdio: "inherit" }).status === 0
  const peers = join(path, "packages/eval/peers")
  const modules = join(peers, "node_modules")
  const { zod } = JSON.parse(fs.readFileSync(join(peers, "package.json"), "utf8")).dependencies
  const ofEffect = ["effect", ...["vitest", "sql-sqlite-node", "sql-pg"].map((name) => `@effect/${name}`)]
  const wanted = [
    ...ofEffect.map((name) => `${name}@${effect}`),
    ...names.flatMap((name) => frameworksOf(name, pick)),
    ...(names.includes("langgraph") ? [`langchain@${pick(langchainRange)}`, `zod@${zod}`] : [])
  ]
  fs.writeFileSync(join(peers, "package.json"), '{ "type": "module" }')
  fs.rmSync(join(peers, "package-lock.json"))
  if (!run(peers, "npm", "install", "--ignore-scripts", "--no-audit", "--no-fund", ...wanted)) return false
  run(peers, "npm", "ls")
  // the tests would otherwise install the pinned frameworks, and load a second Vitest
  fs.copyFileSync(join(peers, "package-lock.json"), join(modules, ".installed.json"))
  for (const name of ["vitest", "@vitest"]) fs.rmSync(join(modules, name), { recursive: true, force: true })
  for (const name of ["effect", "@effect", "ai"]) link(join(modules, name), join(path, "node_modules", name))
  const ofEffect3 = join(path, "packages/effect3/node_modules")
  fs.unlinkSync(ofEffect3)
  fs.mkdirSync(ofEffect3)
  link(join(modules, "effect3"), join(ofEffect3, "effect"))
  const files = names.flatMap(testsOfSample)
  for (const file of files) fs.accessSync(file)
  const hasPassed = run(path, process.execPath, "node_modules/vitest/vitest.mjs", "run", ...files)
  remove()
  return hasPassed
}

const picks = [oldest, newest].filter(({ name }) => (process.argv[2] ?? name) === name)
if (picks.length === 0) throw new Error(`expected oldest or newest, got ${process.argv[2]}`)
for (const pick of picks) {
  const ranges = new Set(Object.keys(samples).map(effectOf))
  const versions = new Map([...ranges].map((range) => [range, served(pick(range))]))
  for (const [effect, names] of Map.groupBy(Object.keys(samples), (name) => versions.get(effectOf(name)))) {
    const hasPassed = passes(pick, effect, names)
    console.log(`${hasPassed ? "ok  " : "FAIL"} ${pick.name}, on effect ${effect}: ${names.join(", ")}`)
    if (!hasPassed) process.exitCode = 1
  }
}
