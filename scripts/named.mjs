// `npm run bench|proof|outside [NAME] [-- FLAG…]` runs the program of that name. The name `list` prints the others.
import { spawnSync } from "node:child_process"
import { fileURLToPath } from "node:url"
import "./check-node.mjs"

const source = (file) => [["--conditions=@toolscope/source", file]]
const built = (file) => [["scripts/build.mjs"], [file]]

/** For each name, the arguments of one or more runs of Node. The last one gets the flags. `""` runs without a name. */
const groups = {
  bench: {
    "": source("packages/bench/src/main.ts"),
    adapters: built("packages/eval/peers/overhead.ts"),
    batch: built("packages/bench/storage/batch.ts"),
    bill: source("packages/bench/bill/main.ts"),
    bounds: source("packages/bench/src/bounds.ts"),
    chats: source("packages/agent/test/bench/chats.ts"),
    cluster: source("packages/cluster/test/chaos/rate.ts"),
    container: built("packages/ai-sdk/test/bench/container.ts"),
    durable: source("packages/durable/test/bench/main.ts"),
    features: source("packages/bench/src/features.ts"),
    finishing: built("packages/bench/storage/finishing.ts"),
    firstToken: built("packages/bench/storage/firstToken.ts"),
    sweep: source("packages/bench/src/sweep.ts"),
    trace: source("packages/bench/src/trace.ts"),
    memory: [["--expose-gc", "--conditions=@toolscope/source", "packages/agent/test/bench/memory.ts"]],
    messages: built("packages/bench/storage/messages.ts"),
    quotas: source("packages/bench/storage/quotas.ts"),
    ratios: built("packages/bench/storage/ratios.ts"),
    rounds: built("packages/bench/storage/rounds.ts"),
    shell: source("packages/bench/src/shell.ts"),
    stragglers: source("packages/bench/src/stragglers/main.ts"),
    trips: built("packages/bench/storage/trips.ts"),
    waiting: source("packages/cluster/test/chaos/idle.ts"),
    waits: built("packages/bench/storage/waits.ts"),
    weight: built("packages/bench/src/weight.ts")
  },
  proof: {
    "": [["packages/proof/run.mjs"]],
    chaos: source("packages/durable/test/chaos/main.ts"),
    "chaos:chats": source("packages/agent/test/chaos/main.ts"),
    "chaos:cluster": source("packages/cluster/test/chaos/main.ts"),
    "chaos:programs": source("packages/cluster/test/chaos/programs/main.ts"),
    "chaos:sagas": source("packages/durable/test/chaos/sagas.ts"),
    "chaos:once": source("packages/durable/test/chaos/once.ts"),
    controls: [["packages/proof/mutants/controls.mjs"]],
    jobs: source("packages/proof/src/bin/jobs.ts"),
    "jobs:waiting": source("packages/proof/src/bin/waitingJobs.ts"),
    matrix: source("packages/proof/src/bin/matrix.ts"),
    mutants: [["packages/proof/mutants/mutants.mjs"]],
    size: source("packages/proof/size.mjs"),
    sweep: source("packages/proof/src/bin/sweep.ts")
  },
  outside: {
    deploy: source("packages/proof/outside/deploy/main.ts"),
    errands: source("packages/proof/outside/errands/main.ts"),
    libraries: built("packages/proof/outside/libraries/main.ts"),
    llama: source("packages/proof/outside/llama/main.ts"),
    "mcp:auth": source("packages/mcp/conformance/auth.ts"),
    "mcp:conformance": source("packages/mcp/conformance/main.ts"),
    "mcp:servers": source("packages/mcp/servers/main.ts"),
    "mcp:work": source("packages/mcp/servers/work.ts"),
    next: source("packages/proof/outside/next/main.ts"),
    once: source("packages/proof/outside/once/main.ts"),
    peers: source("packages/eval/peers/main.ts"),
    python: source("packages/proof/outside/python/main.ts"),
    races: source("packages/proof/outside/races/main.ts"),
    slow: source("packages/proof/outside/slow/main.ts")
  }
}

const [group, ...args] = process.argv.slice(2)
const name = args.length === 0 || args[0].startsWith("-") ? "" : args.shift()
const programs = groups[group]
const names = Object.keys(programs).filter(Boolean)

// the chaos runs and the peers start hundreds of processes, each of which would strip the types of all sources again
if (group !== "bench")
  process.env.NODE_COMPILE_CACHE ??= fileURLToPath(new URL("../node_modules/.cache/compile/", import.meta.url))

if (name === "list") console.log(names.join("\n"))
else if (!Object.hasOwn(programs, name)) {
  console.error(`npm run ${group} needs one of the names ${names.join(", ")}${name && `, got "${name}"`}`)
  process.exit(2)
} else {
  const runs = programs[name]
  for (const run of runs.with(-1, [...runs.at(-1), ...args])) {
    const { status } = spawnSync(process.execPath, run, { stdio: "inherit" })
    if (status !== 0) process.exit(status ?? 1)
  }
}
