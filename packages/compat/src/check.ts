/**
 * `npm run compat`: fails if the built packages have lost or narrowed a type, a flag or a route of a recorded release.
 */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { here, recordedVersions, recordOf, runIn } from "./checkout.ts"
import { surfaceBreaks } from "./surface/breaks.ts"
import { typeBreaks } from "./types/breaks.ts"

const surface = await runIn(here, "surface/print.ts")
for (const version of recordedVersions()) {
  const recorded = readFileSync(join(recordOf(version), "surface.txt"), "utf8")
  const breaks = [...typeBreaks(recordOf(version)), ...surfaceBreaks(recorded, surface)]
  if (breaks.length === 0) console.log(`the types, flags and routes of ${version} are all kept`)
  else {
    console.error(`Programs written against ${version} would break. Keep the old form, and mark it @deprecated:`)
    for (const each of breaks) console.error(`  ${each}`)
    process.exitCode = 1
  }
}
