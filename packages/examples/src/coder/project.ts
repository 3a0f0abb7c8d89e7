/**
 * Makes the repository that the demo works on: a failing test, a dev server, and a test that never ends.
 */
import { execFileSync } from "node:child_process"
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"

const scripts = { test: "node test.js", dev: "node dev.js", soak: "node soak.js" }

const files = {
  "package.json": JSON.stringify({ type: "module", scripts }),
  ".npmrc": "loglevel=silent\nupdate-notifier=false",
  "price.js": "export const withTax = (cents) => Math.floor(cents * 1.19)",
  "test.js": `import { setTimeout } from "node:timers/promises"
import { withTax } from "./price.js"
let failed = 0
for (const [net, gross] of [[100, 119], [200, 238], [999, 1189]]) {
  await setTimeout(800)
  if (withTax(net) !== gross) failed++
  console.log(withTax(net) === gross ? "  ok  " : "  FAIL", net, "cents cost", withTax(net), "of", gross)
}
console.log(" ", failed, "failed")
process.exitCode = failed`,
  "dev.js": `import { createServer } from "node:http"
const server = createServer((_, response) => response.end("up"))
server.listen(0, "127.0.0.1", () => console.log("port", server.address().port))`,
  "soak.js": `let round = 0
setInterval(() => console.log("  round", ++round), 400)`
}

export const makeProject = (folder: string): void => {
  mkdirSync(folder)
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), `${text}\n`)
  const git = (...words: Array<string>): unknown => execFileSync("git", words, { cwd: folder })
  git("init", "-q")
  git("config", "user.name", "Demo")
  git("config", "user.email", "demo@example.com")
  git("config", "commit.gpgsign", "false")
  git("add", ".")
  git("commit", "-qm", "Add prices")
}
