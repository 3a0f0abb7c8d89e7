/**
 * `npm run bench shell` measures `Shell` beside `execFile("bash", ["-c", …])`: 200 short commands, one after the other, with 50 and with 2,000 other
 * processes on the machine, and one command that prints 100 MB.
 */
import { Fanout } from "@toolscope/core"
import { Shell } from "@toolscope/node"
import * as Effect from "effect/Effect"
import { execFile, spawn } from "node:child_process"
import { once } from "node:events"
import { promisify } from "node:util"
import { measure, ratio, spread, type Task } from "./measure.ts"

await using shell = Shell.open("shell")

const contenders: Readonly<Record<string, (command: string) => Promise<unknown>>> = {
  execFile: (command) => promisify(execFile)("bash", ["--norc", "-c", command], { maxBuffer: Infinity }),
  Shell: (command) => Effect.runPromise(Fanout.call(shell, { command }))
}

const tasksOf = (command: string, times: number): ReadonlyArray<Task> =>
  Object.entries(contenders).map(([name, run]) => ({
    name,
    sample: async () => {
      const [used, started] = [process.cpuUsage(), performance.now()]
      for (let i = 0; i < times; i++) await run(command)
      const { system, user } = process.cpuUsage(used)
      return { wall: (performance.now() - started) * 1_000, processor: system + user }
    }
  }))

const compare = async (title: string, command: string, times: number): Promise<void> => {
  const [plain, ours] = await measure(tasksOf(command, times), 7, 1)
  const { high, low, median } = ratio(ours!, plain!)
  const millis = spread(plain!.samples.map(({ wall }) => wall / 1_000)).median
  console.log(
    `${title}: ${median.toFixed(2)} times (${low.toFixed(2)} to ${high.toFixed(2)}) the ${millis.toFixed(0)} ms of execFile`
  )
}

/** The others end when their input closes, even if we are killed. */
const beside = async (count: number, run: () => Promise<void>): Promise<void> => {
  const script = `for _ in $(seq ${count}); do cat <&0 >/dev/null & done; echo; wait`
  const others = spawn("bash", ["--norc", "-c", script], { stdio: ["pipe", "pipe", "inherit"] })
  await once(others.stdout, "data")
  await run()
  others.stdin.end()
  await once(others, "exit")
}

const flood = (megabytes: number): string => `yes 'a line of a verbose build' | head -c ${megabytes}000000`

// first, because the peak of a process never falls
for (const megabytes of [1, 100, 1_000]) {
  await contenders["Shell"]!(flood(megabytes))
  console.log(`peak memory after ${megabytes} MB of output: ${Math.round(process.resourceUsage().maxRSS / 1_024)} MB`)
}
for (const count of [50, 2_000]) await beside(count, () => compare(`200 commands beside ${count}`, "ls /", 200))
await compare("100 MB of output", flood(100), 1)
