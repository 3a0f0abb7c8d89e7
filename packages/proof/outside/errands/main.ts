/**
 * Lets the model of any OpenAI-compatible endpoint, or one at a desk, run the errands, and prints what the ledgers show.
 */
import { createOpenAI } from "@ai-sdk/openai"
import * as Effect from "effect/Effect"
import { parseArgs } from "node:util"
import { type Arm, arms as usualArms, play, type Played, small } from "./arms.ts"
import { playAtDesk } from "./desk.ts"
import { errands } from "./errands.ts"
import { similarWrites } from "./similarWrites.ts"

const arms = { ...usualArms, small }

const usage = `Usage: npm run outside errands -- --url BASE_URL --model NAME [--similar] [--only TEXT] [--concurrency N] [ARM…]
       npm run outside errands -- --desk FOLDER [--similar] [--only TEXT] ARM
The arms: ${Object.keys(arms).join(", ")}. ERRANDS_API_KEY holds the key, if the endpoint needs one.
--similar plays the stories of similar writes in place of the errands.
With --desk, a model that can run commands answers through FOLDER/turn, and FOLDER.json gets the conversations.`

const refuse = (why: string): never => {
  console.error(`${why}\n${usage}`)
  process.exit(2)
}

const readArguments = () => {
  const text = { type: "string" } as const
  try {
    return parseArgs({
      allowPositionals: true,
      options: { url: text, model: text, only: text, concurrency: text, desk: text, similar: { type: "boolean" } }
    })
  } catch (error) {
    return refuse((error as Error).message)
  }
}

const { positionals, values } = readArguments()
const { desk, only = "" } = values
const concurrency = Number(values.concurrency ?? 4)
const chosen = Object.entries(values.similar === true ? similarWrites : errands).filter(([name]) => name.includes(only))
if (!Number.isInteger(concurrency) || concurrency < 1) refuse("--concurrency must be a whole number of at least 1")
if (chosen.length === 0) refuse(`no errand has "${only}" in its name`)
for (const name of positionals) if (!Object.hasOwn(arms, name)) refuse(`there is no arm "${name}"`)
if (desk !== undefined && positionals.length !== 1) refuse("--desk needs exactly one arm")

const playAtEndpoint = (arm: Arm): Promise<Array<Played>> => {
  const { model = refuse("--model is missing"), url = refuse("--url is missing") } = values
  if (!URL.canParse(url)) refuse("--url must be a URL, such as http://localhost:8080/v1")
  const endpoint = createOpenAI({ baseURL: url, apiKey: process.env["ERRANDS_API_KEY"] ?? "none" }).chat(model)
  return Effect.runPromise(
    Effect.forEach(chosen, ([, make]) => Effect.promise(() => play(arm, make(), endpoint)), { concurrency })
  )
}

const rows = ["| arm | right | not done | twice | turns | characters |", "| --- | --- | --- | --- | --- | --- |"]
for (const [name, arm] of Object.entries(positionals.length > 0 ? arms : usualArms)) {
  if (positionals.length > 0 && !positionals.includes(name)) continue
  const all = await (desk === undefined ? playAtEndpoint(arm) : playAtDesk(arm, chosen, desk))
  for (const [index, { error, verdict }] of all.entries()) {
    console.log(`${name}: ${chosen[index]![0]}: ${verdict}${error === undefined ? "" : ` (${error})`}`)
    if (error !== undefined) process.exitCode = 1
  }
  const counts = ["right", "not done", "twice"].map((one) => all.filter(({ verdict }) => verdict === one).length)
  const sums = (["turns", "characters"] as const).map((key) => all.reduce((sum, one) => sum + one[key], 0))
  rows.push(`| ${[name, ...counts, ...sums].join(" | ")} |`)
}
console.log(`\n${rows.join("\n")}`)
