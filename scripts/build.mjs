// `npm run build`: compiles all packages, only the folders that are named, or with `--published` what users install.
// Then removes the output of sources that no longer exist, because `npm pack` would publish it.
import { spawnSync } from "node:child_process"
import fs from "node:fs"
import { published } from "./workspaces.mjs"

const folders = process.argv[2] === "--published" ? published.map(({ folder }) => folder) : process.argv.slice(2)
const tsc = ["node_modules/ts7/bin/tsc", "-b", ...folders]
const { status } = spawnSync(process.execPath, tsc, { stdio: "inherit" })
for (const file of fs.globSync("packages/*/dist/**/*.{js,ts,map}")) {
  const source = file.replace(/([\\/])dist([\\/])/, "$1src$2").replace(/(\.d\.ts|\.js)(\.map)?$/, ".ts")
  if (!fs.existsSync(source)) fs.rmSync(file)
}
if (status === 0) await import("./commonjs.mjs")
process.exitCode = status ?? 1
