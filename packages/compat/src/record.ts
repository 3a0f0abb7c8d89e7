/**
 * `npm run compat:record [-- CHECKOUT]`: records the types, flags, routes and stored formats of a release. The checkout
 * must be installed and built. Default: this one.
 */
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs"
import { basename, join, resolve } from "node:path"
import { here, publishedIn, recordOf, runIn } from "./checkout.ts"
import { declarationsOfAll } from "./types/declarations.ts"

const root = resolve(process.argv[2] ?? here)
const packages = publishedIn(root)
const { version } = packages[0]!
const record = recordOf(version)
if (existsSync(record)) {
  console.error(`${version} is already recorded in ${record}, and a record never changes. Raise the version first`)
  process.exit(1)
}

try {
  for (const folder of ["types", "stored"]) mkdirSync(join(record, folder), { recursive: true })
  for (const [i, text] of declarationsOfAll(packages).entries())
    writeFileSync(join(record, "types", `${basename(packages[i]!.path)}.d.ts`), text)
  writeFileSync(join(record, "surface.txt"), await runIn(root, "surface/print.ts"))
  for (const script of ["write.ts", "writeTranscripts.ts"])
    await runIn(root, `../test/stored/${script}`, join(record, "stored"))
} catch (error) {
  rmSync(record, { recursive: true })
  throw error
}
console.log(`recorded ${version} in ${record}`)
