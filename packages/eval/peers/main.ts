/**
 * `npm run outside peers -- [--only NAME …] [--concurrency N] [--keep DIR] [--stdout]` installs the peers into this folder if they are missing,
 * runs every adapter of this folder and the runners of Toolscope on every scenario, and writes scoreboard.json and packages/eval/SCOREBOARD.md.
 * The exit code is 1 if an adapter could not run, or if Toolscope misses its full score.
 */
import { readdirSync, readFileSync, writeFileSync } from "node:fs"
import { fileURLToPath } from "node:url"
import { parseArgs } from "node:util"
import { format, resolveConfig } from "prettier"
import * as Eval from "../src/Eval.ts"
import * as Render from "../src/Render.ts"
import { boardOf, pageOf } from "./board.ts"
import install from "./install.ts"

const here = new URL("./", import.meta.url)
const helpers = [
  "ai-sdk.ts",
  "board.ts",
  "cells.ts",
  "common.ts",
  "langchain-agent.ts",
  "langchain-shared.ts",
  "main.ts",
  "install.ts",
  "overhead.ts",
  "frameworkSteps.ts",
  "resolve.ts",
  "toolscope-langchain-shared.ts",
  "toolscope-shared.ts"
]

const { values } = parseArgs({
  options: {
    only: { type: "string", multiple: true },
    concurrency: { type: "string" },
    keep: { type: "string" },
    stdout: { type: "boolean" }
  }
})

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
  writeFileSync(new URL("../../../packages/eval/SCOREBOARD.md", here), pageOf(board))
}
process.stdout.write(Render.table(results))
const broken = results.filter(({ verdict }) => verdict === "broken")
const ours = results.filter(({ runner }) => Eval.ours().includes(runner.module))
for (const { error, runner, scenario } of broken) console.log(`broken: ${runner.name}, ${scenario}: ${error}`)
process.exitCode = broken.length === 0 && Eval.isSound(ours) ? 0 : 1
