/**
 * `node packages/proof/src/bin/kill.ts [--limit SECONDS]` runs the quick suites of the explorer, smallest first, until the first violation.
 * The exit code is then 1. The process is killed if it uses more CPU time than the limit. `npm run mutants` uses this to judge mutants of the
 * decision core.
 */
import { Worker } from "node:worker_threads"
import * as Explorer from "@toolscope/testing/Explorer"
import { alike } from "../../../testing/src/internal/explorer/bisimulation.ts"
import { proofs, suites } from "../explorer/suites.ts"

/** Only another thread can notice an endless loop. */
const watch = (seconds: number): void => {
  const source = `setInterval(() => {
    const { user, system } = process.cpuUsage()
    if (user + system > ${seconds * 1e6}) process.kill(process.pid, "SIGKILL")
  }, 250)`
  new Worker(source, { eval: true }).unref()
}

const die = (message: string): never => {
  console.error(`violation: ${message}`)
  process.exit(1)
}

const limit = process.argv.indexOf("--limit")
if (limit !== -1) watch(Number(process.argv[limit + 1]))

const quick = suites.filter(({ size }) => size === "small" || size === "quick")
for (const { alphabet, concurrency, name, trees } of quick) {
  const { states } = Explorer.exploreAll(trees(), {
    alphabet,
    concurrency,
    onViolation: (violation) => die(Explorer.describe(violation))
  })
  if (states === 0) die(`${name}: nothing was explored`)
}
for (const { alphabet, concurrency, trees } of proofs)
  for (const fault of alike(trees(), alphabet, concurrency)) die(fault)
