/**
 * Lets the model of any OpenAI-compatible endpoint, or one at a desk, play the slow tasks, and prints how long each took.
 */
import * as Effect from "effect/Effect"
import { writeFileSync } from "node:fs"
import { parseArgs } from "node:util"
import { type Arm, arms } from "./arms.ts"
import { playAtDesk } from "./desk.ts"
import { play, type Played, type Player } from "./play.ts"
import { tasks } from "./tasks.ts"

const usage = `Usage: npm run outside slow -- --url BASE_URL --model NAME [--concurrency N] [--only TEXT] [--out FILE] [ARM…]
       npm run outside slow -- --desk FOLDER [--only TEXT] [--out FILE] ARM
The arms: ${Object.keys(arms).join(", ")}. SLOW_API_KEY holds the key, if the endpoint needs one. --out saves the conversations as JSON.
With --desk, a model that can run commands answers through FOLDER/turn, as FOLDER/instructions.txt tells it.`

const refuse = (why: string): never => {
  console.error(`${why}\n${usage}`)
  process.exit(2)
}

const readArguments = () => {
  const text = { type: "string" } as const
  try {
    return parseArgs({
      allowPositionals: true,
      options: { url: text, model: text, only: text, concurrency: text, desk: text, out: text }
    })
  } catch (error) {
    return refuse((error as Error).message)
  }
}

const { positionals, values } = readArguments()
const { desk, only = "", out } = values
const concurrency = Number(values.concurrency ?? 4)
// this order separates the tasks of a group, so that a model at a desk does not read them together
const names = Object.keys(tasks)
  .map((_, at, all) => all[(at * 7 + 12) % all.length]!)
  .filter((name) => name.includes(only))
if (!Number.isInteger(concurrency) || concurrency < 1) refuse("--concurrency must be a whole number of at least 1")
if (names.length === 0) refuse(`no task has "${only}" in its name`)
for (const name of positionals) if (!Object.hasOwn(arms, name)) refuse(`there is no arm "${name}"`)
if (desk !== undefined && positionals.length !== 1) refuse("--desk needs exactly one arm")

const playAtEndpoint = (arm: Arm): Promise<Array<Played>> => {
  const { url = refuse("--url is missing"), model = refuse("--model is missing") } = values
  if (!/^https?:\/\/./.test(url)) refuse("--url must be a URL, such as http://localhost:8080/v1")
  const headers = {
    "content-type": "application/json",
    authorization: `Bearer ${process.env["SLOW_API_KEY"] ?? "none"}`
  }
  const player: Player = (body) =>
    fetch(`${url.replace(/\/$/, "")}/chat/completions`, {
      method: "POST",
      headers,
      body: JSON.stringify({ ...body, model })
    })
  return Effect.runPromise(
    Effect.forEach(names, (name) => Effect.promise(() => play(name, arm, player)), { concurrency })
  )
}

const sum = (all: ReadonlyArray<Played>, count: (played: Played) => number): number =>
  all.reduce((total, played) => total + count(played), 0)

/** A wrong run can be quick, so the geometric mean of the times covers only the right ones. */
const summarise = (all: ReadonlyArray<Played>): ReadonlyArray<string | number> => {
  const right = all.filter(({ missed }) => missed.length === 0)
  const mean = Math.exp(sum(right, ({ best, seconds }) => Math.log(seconds / best)) / right.length)
  return [
    `${right.length} of ${all.length}`,
    all.filter(({ hasDuplicate }) => hasDuplicate).length,
    right.length === 0 ? "" : mean.toFixed(2),
    sum(all, ({ requests }) => requests),
    sum(all, ({ characters }) => characters)
  ]
}

const rows = [
  "| arm | right | twice | time, as a multiple of the best | requests | characters |",
  `${"| --- ".repeat(6)}|`
]
const saved: Record<string, ReadonlyArray<Played>> = {}
for (const [name, arm] of Object.entries(arms)) {
  if (positionals.length > 0 && !positionals.includes(name)) continue
  const all = await (desk === undefined ? playAtEndpoint(arm) : playAtDesk(names, arm, desk))
  for (const { best, error, missed, name: task, seconds } of all) {
    const verdict = missed.length === 0 ? "right" : `wrong (${error ?? `missed: ${missed.join("; ")}`})`
    console.log(`${name}: ${task}: ${verdict}, ${seconds} s, at best ${best} s`)
    if (error !== undefined) process.exitCode = 1
  }
  rows.push(`| ${[name, ...summarise(all)].join(" | ")} |`)
  saved[name] = all
  if (out !== undefined) writeFileSync(out, JSON.stringify(saved, null, 1))
}
console.log(`\n${rows.join("\n")}`)
