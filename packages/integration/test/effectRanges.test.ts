/**
 * The core needs private fields of Effect's fibers, so an install must not bring a minor version that nobody has tested.
 */
import { assert, it } from "@effect/vitest"
import { globSync, readFileSync } from "node:fs"
import { createRequire } from "node:module"
import { join } from "node:path"

const require = createRequire(import.meta.url)
const semver = require("semver") as {
  readonly inc: (version: string, release: "minor") => string
  readonly satisfies: (version: string, range: string) => boolean
}
const { version: testedVersion } = require("effect/package.json") as { readonly version: string }

const ranges = globSync(join(import.meta.dirname, "../../*/package.json")).flatMap((path) => {
  const { dependencies, name, peerDependencies } = JSON.parse(readFileSync(path, "utf8"))
  const range: string | undefined = peerDependencies?.effect ?? dependencies?.effect
  return range === undefined || name === "@toolscope/effect3" ? [] : [[name as string, range] as const]
})

it.each(ranges)("%s accepts the tested Effect, but not the next minor version", (_, range) => {
  assert.isTrue(semver.satisfies(testedVersion, range))
  assert.isFalse(semver.satisfies(semver.inc(testedVersion, "minor"), range))
})
