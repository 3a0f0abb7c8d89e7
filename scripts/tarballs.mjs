// `npm run tarballs` begins here, in a clone that may be new. It installs what `pack.mjs` needs, and then runs that.
import { spawnSync } from "node:child_process"
import fs from "node:fs"
import "./check-node.mjs"
import { announce, runNpm } from "./npm.mjs"

// npm writes that file last. Its scripts would build every package, and `pack.mjs` builds only the chosen ones
if (!fs.existsSync("node_modules/.package-lock.json")) {
  announce("Installing the build tools into the clone, which happens once")
  runNpm(["ci", "--ignore-scripts", "--include=dev", "--no-audit", "--no-fund"])
}

const args = ["scripts/pack.mjs", ...process.argv.slice(2)]
process.exit(spawnSync(process.execPath, args, { stdio: "inherit" }).status ?? 1)
