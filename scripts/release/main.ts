// Prints the key of each step of `.ci/release`, as `.ci/steps` reads them: `KEY<tab>STEP`, or `KEY<tab>STEP<tab>TEST FILE`.
// Run it from the root, after a build.
import { readCheckout } from "./checkout.ts"
import { listKeys } from "./keys.ts"

for (const { key, step, test } of listKeys(readCheckout(process.cwd())))
  console.log([key, step, ...(test === undefined ? [] : [test])].join("\t"))
