/**
 * `npm run proof sweep -- [--name NAME] [--only STEP] [--reentrant] [--json]` interrupts the owners of fan-outs and sessions at every step. The exit
 * code is 1 if a law is broken, which is printed with the command that replays it, and 2 for invalid arguments.
 */
import * as Effect from "effect/Effect"
import { parseArgs } from "node:util"
import type { Options, SweepError, Swept } from "@toolscope/testing/Sweep"
import * as fanouts from "../sweep/fanouts.ts"
import * as sessions from "../sweep/sessions.ts"

const names = [...fanouts.names, ...sessions.names]
const sweep = (name: string, options: Options) =>
  sessions.names.includes(name) ? sessions.sweep(name, options) : fanouts.sweep(name, options)

const usage = "usage: sweep [--name NAME] [--only STEP] [--reentrant] [--json]"

interface Row {
  readonly name: string
  readonly steps: number
  readonly swept: number
  readonly seconds: number
  readonly error?: string
  readonly replay?: string
}

const stepOf = ({ reason }: SweepError): number => ("moment" in reason ? reason.moment.step : 0)

const run = async (name: string, only: number | undefined, reentrant: boolean): Promise<Row> => {
  const started = performance.now()
  const options = { reentrant, ...(only === undefined ? {} : { only }) }
  const result = await Effect.runPromise(
    Effect.match(sweep(name, options), {
      onSuccess: (swept: Swept) => swept,
      onFailure: (error: SweepError) => ({
        steps: 0,
        swept: 0,
        error: error.message,
        replay: `npm run proof sweep -- --name ${JSON.stringify(name)} --only ${stepOf(error)}${reentrant ? " --reentrant" : ""}`
      })
    })
  )
  return { name, ...result, seconds: Number(((performance.now() - started) / 1000).toFixed(1)) }
}

const main = async (args: ReadonlyArray<string>): Promise<number> => {
  let values
  try {
    const options = {
      name: { type: "string" },
      only: { type: "string" },
      reentrant: { type: "boolean" },
      json: { type: "boolean" }
    } as const
    values = parseArgs({ args: [...args], options }).values
    if (values.name !== undefined && !names.includes(values.name)) {
      throw new Error(`unknown name ${JSON.stringify(values.name)}; choose from: ${names.join(" · ")}`)
    }
    if (values.only !== undefined && !(Number(values.only) >= 0))
      throw new Error(`--only must be the number of a step, not ${values.only}`)
  } catch (error) {
    console.error(`${error instanceof Error ? error.message : String(error)}\n${usage}`)
    return 2
  }
  const { json = false, name, only, reentrant = false } = values
  const rows: Array<Row> = []
  for (const each of name === undefined ? names : [name]) {
    if (process.stderr.isTTY) process.stderr.write(`\r\u001b[K${each} …`)
    rows.push(await run(each, only === undefined ? undefined : Number(only), reentrant))
  }
  if (process.stderr.isTTY) process.stderr.write("\r\u001b[K")
  const failed = rows.filter(({ error }) => error !== undefined)
  if (json) console.log(JSON.stringify(rows, null, 2))
  else {
    for (const { name, seconds, steps, swept } of rows) {
      console.log(
        `${name.padEnd(40)}${String(steps).padStart(6)} steps${String(swept).padStart(7)} runs${seconds.toFixed(1).padStart(7)} s`
      )
    }
    const total = rows.reduce((n, { swept }) => n + swept, 0)
    console.log(`${rows.length} fan-outs and sessions, ${total} runs interrupted, ${failed.length} failed`)
    for (const { error, name, replay } of failed) console.log(`\n${name}: ${error}\n${replay}`)
  }
  return failed.length === 0 ? 0 : 1
}

if (import.meta.main) process.exitCode = await main(process.argv.slice(2))
