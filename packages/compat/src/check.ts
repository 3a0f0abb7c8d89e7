/**
 * `npm run compat`: fails if the built packages have lost or narrowed a type, a flag or a route of a recorded release.
 * Compares only the types of the last release, unless `--all` is given: one release may hide a break of an earlier one.
 */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { here, recordedVersions, recordOf, runIn } from "./checkout.ts"
import { surfaceBreaks } from "./surface/breaks.ts"
import { typeBreaks } from "./types/breaks.ts"
import { hasTypesInTree } from "./types/recorded.ts"

const surface = await runIn(here, "surface/print.ts")
for (const version of recordedVersions()) {
  const recorded = readFileSync(join(recordOf(version), "surface.txt"), "utf8")
  const comparesTypes = process.argv.includes("--all") || hasTypesInTree(version)
  const breaks = [...(comparesTypes ? typeBreaks(version) : []), ...surfaceBreaks(recorded, surface)]
  if (breaks.length === 0)
    console.log(`the ${comparesTypes ? "types, " : ""}flags and routes of ${version} are all kept`)
  else {
    console.error(`Programs written against ${version} would break. Keep the old form, and mark it @deprecated:`)
    for (const each of breaks) console.error(`  ${each}`)
    process.exitCode = 1
  }
}
