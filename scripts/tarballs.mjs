// `npm run tarballs` begins here, in a clone that may be new, and on any Node. It installs what `pack.mjs` needs, and then runs that.
import { spawnSync } from "node:child_process"
import fs from "node:fs"
import { announce, isSupportedNode, runNpm } from "./npm.mjs"

const args = process.argv.slice(2)

// the clone brings a Node for its own scripts, but the project runs on the Node that has started npm
const projectNode = /node\/v(\S+)/.exec(process.env.npm_config_user_agent ?? "")?.[1] ?? process.versions.node
if (args.includes("--install") && !isSupportedNode(projectNode)) {
  console.error(
    `Toolscope needs Node >= 22.19, and your project would run on ${projectNode}. Install a newer one, as with \`nvm install 24\`, and run this again. Nothing has changed.`
  )
  process.exit(1)
}

// npm writes that file last. Its scripts would build every package, and `pack.mjs` builds only the chosen ones
if (!fs.existsSync("node_modules/.package-lock.json")) {
  announce("Installing the build tools into the clone, which happens once")
  runNpm(["ci", "--ignore-scripts", "--include=dev", "--no-audit", "--no-fund"])
}

// npm has put `node_modules/.bin` on the path, which has the clone's own Node by now
const node = isSupportedNode(process.versions.node) ? process.execPath : "node"
process.exit(spawnSync(node, ["scripts/pack.mjs", ...args], { stdio: "inherit" }).status ?? 1)
