// Runs a program or some test files in a copy of the repository. The outcome is one of:
// - `caught`: a named check failed. Only this outcome proves something about a fault.
// - `missed`: every check passed.
// - `hung`: the time ran out. A busy machine can cause this too.
// - `crashed`: the process failed without naming a check.
import { spawn } from "node:child_process"
import { join } from "node:path"

/** Runs Node, and kills it with its children when it has printed nothing for `patience` milliseconds. */
const runNode = (cwd, args, patience) =>
  new Promise((resolve) => {
    const detached = process.platform !== "win32"
    const env = {
      ...process.env,
      NODE_COMPILE_CACHE: join(cwd, "node_modules/.cache/compile"),
      TOOLSCOPE_THOROUGH: "1"
    }
    const child = spawn(process.execPath, args, { cwd, env, detached, stdio: ["ignore", "pipe", "pipe"] })
    const kill = () => {
      try {
        process.kill(detached ? -child.pid : child.pid, "SIGKILL")
      } catch {
        // the process has just ended
      }
    }
    process.prependListener("exit", kill)
    let output = ""
    let hung = false
    let printed = performance.now()
    let silence = 0
    const timer = setTimeout(() => {
      hung = true
      kill()
    }, patience)
    const read = (text) => {
      output += text
      silence = Math.max(silence, performance.now() - printed)
      printed = performance.now()
      timer.refresh()
    }
    for (const stream of [child.stdout, child.stderr]) stream.setEncoding("utf8").on("data", read)
    child.on("close", (code) => {
      read("")
      clearTimeout(timer)
      process.off("exit", kill)
      resolve({ outcome: hung ? "hung" : code === 0 ? "missed" : "crashed", output, silence })
    })
  })

const runProgram = async (cwd, program, patience) => {
  const result = await runNode(cwd, ["--conditions=@toolscope/source", ...program], patience)
  const check = /^violation: (.*)/m.exec(result.output)?.[1]
  return check === undefined ? result : { ...result, outcome: "caught", check }
}

const vitest = [
  "node_modules/vitest/vitest.mjs",
  "run",
  "--config=vitest.workspace.ts",
  "--reporter=./packages/proof/mutants/reporter.mjs",
  "--maxWorkers=1",
  "--bail=1",
  "--fsModuleCache"
]

const runTests = async (cwd, files, patience) => {
  const result = await runNode(cwd, [...vitest, ...files.map((file) => join(cwd, file))], patience)
  const events = [...result.output.matchAll(/^@control (.*\})$/gm)].map(([, json]) => JSON.parse(json))
  const ofType = (wanted) => events.filter(({ type }) => type === wanted)
  const [failure] = [...ofType("caught"), ...ofType("hung")]
  return {
    ...result,
    ...(failure && { outcome: failure.type, file: failure.file, check: failure.check }),
    started: ofType("started").map(({ file }) => file),
    millis: new Map(ofType("passed").map(({ file, millis }) => [file, millis]))
  }
}

/** Runs `{ program }` or `{ files }` until the first failure. `silence` in the result is the longest time without output, in milliseconds. */
export const runChecks = (cwd, { files, program }, patience) =>
  program === undefined ? runTests(cwd, files, patience) : runProgram(cwd, program, patience)
