/**
 * `npm run eval:peers -- [--only NAME …] [--concurrency N] [--keep DIR] [--stdout]` installs the peers into this folder if they are missing,
 * runs every adapter of this folder and the runners of Toolscope on every scenario, and writes scoreboard.json and docs/evidence/scoreboard.md.
 * The exit code is 1 if an adapter could not run, or if Toolscope misses its full score.
 */
import { spawnSync } from "node:child_process"
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { fileURLToPath } from "node:url"
import { parseArgs } from "node:util"
import { format, resolveConfig } from "prettier"
import * as Eval from "../src/Eval.ts"
import * as Render from "../src/Render.ts"
import { boardOf, pageOf } from "./board.ts"

const here = new URL("./", import.meta.url)
const helpers = [
  "ai-sdk.ts",
  "board.ts",
  "cells.ts",
  "common.ts",
  "langchain-agent.ts",
  "langchain-shared.ts",
  "main.ts"
]

const { values } = parseArgs({
  options: {
    only: { type: "string", multiple: true },
    concurrency: { type: "string" },
    keep: { type: "string" },
    stdout: { type: "boolean" }
  }
})

const install = () => {
  const installed = new URL("node_modules/.package-lock.json", here)
  const lock = new URL("package-lock.json", here)
  if (existsSync(installed) && statSync(installed).mtimeMs >= statSync(lock).mtimeMs) return
  console.error("installing the peers, half a gigabyte, into packages/eval/peers …")
  const { status } = spawnSync("npm", ["ci", "--ignore-scripts", "--no-audit", "--no-fund"], {
    cwd: here,
    stdio: ["ignore", 2, 2],
    shell: process.platform === "win32"
  })
  if (status !== 0) throw new Error("the peers could not be installed: see above")
}

install()
const adapters = readdirSync(here)
  .filter((name) => name.endsWith(".ts") && !helpers.includes(name))
  .filter((name) => values.only === undefined || values.only.includes(name.replace(/\.ts$/, "")))
  .map((name) => fileURLToPath(new URL(name, here)))
const runners = [...Eval.ours(), ...adapters]
let done = 0
const results = await Eval.run({
  runners,
  ...(values.concurrency === undefined ? {} : { concurrency: Number(values.concurrency) }),
  ...(values.keep === undefined ? {} : { journal: values.keep }),
  onResult: ({ runner, scenario, verdict }) => {
    done++
    if (process.stderr.isTTY) console.error(`${done}: ${runner.name}, ${scenario}: ${verdict}`)
  }
})
const lock = JSON.parse(readFileSync(new URL("package-lock.json", here), "utf8"))
const versions: { readonly [name: string]: string } = lock.packages[""].dependencies
const board = boardOf(results, versions)
if (values.stdout === true) process.stdout.write(pageOf(board))
else if (values.only === undefined) {
  const filepath = fileURLToPath(new URL("scoreboard.json", here))
  writeFileSync(filepath, await format(JSON.stringify(board), { ...(await resolveConfig(filepath)), filepath }))
  writeFileSync(new URL("../../../docs/evidence/scoreboard.md", here), pageOf(board))
}
process.stdout.write(Render.table(results))
const broken = results.filter(({ verdict }) => verdict === "broken")
const ours = results.filter(({ runner }) => Eval.ours().includes(runner.module))
for (const { error, runner, scenario } of broken) console.log(`broken: ${runner.name}, ${scenario}: ${error}`)
process.exitCode = broken.length === 0 && Eval.isSound(ours) ? 0 : 1
