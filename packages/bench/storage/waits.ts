/**
 * `npm run bench waits -- --children 1000 --sleepers 1000`: signals, children and long sleeps of a `Program`, beside
 * `effect/workflow` and DBOS. The contenders run one after the other, each in a process and a database of its own.
 */
import { fork } from "node:child_process"
import { once } from "node:events"
import { setTimeout as sleep } from "node:timers/promises"
import { parseArgs } from "node:util"
import { startPostgresWith } from "../../durable/test/postgres.ts"
import { installPinned } from "../../eval/peers/install.ts"
import type { Request, Way } from "./waitsWorker.ts"

const { values } = parseArgs({
  options: { children: { type: "string", default: "1000" }, sleepers: { type: "string", default: "1000" } }
})
const [children, sleepers] = [Number(values.children), Number(values.sleepers)]
const names: Readonly<Record<Way, string>> = { program: "a `Program`", workflow: "`effect/workflow`", dbos: "DBOS" }
const idleSeconds = 20

installPinned(new URL("peer/", import.meta.url), "DBOS")
await using postgres = await startPostgresWith(["fsync=on", "shared_preload_libraries=pg_stat_statements"])

/** Returns the cells of a contender's column, by the titles of their rows. */
const measure = async (way: Way): Promise<Readonly<Record<string, string>>> => {
  const url = postgres.newDatabase()
  postgres.query(url, "CREATE EXTENSION pg_stat_statements")
  const child = fork(new URL("waitsWorker.ts", import.meta.url), [way, url], {
    execArgv: [...process.execArgv, "--expose-gc"]
  })
  child.once("exit", (code) => {
    if (!child.killed) throw new Error(`the process of ${way} has ended with ${code}`)
  })
  const ask = async (...request: Request): Promise<string> => {
    child.send(request)
    return (await once(child, "message"))[0]
  }
  const measureIdle = async (newSleepers: number): Promise<string> => {
    await ask("sleepers", newSleepers)
    postgres.query(url, "SELECT pg_stat_statements_reset()")
    await sleep(idleSeconds * 1_000)
    const statements = Number(postgres.query(url, "SELECT sum(calls) FROM pg_stat_statements"))
    return `${await ask("heap", 0)}, ${Math.round((statements * 60) / idleSeconds)}`
  }
  await once(child, "message")
  const few = Math.ceil(sleepers / 10)
  const column = {
    "from a signal to the next call": await ask("signals", 21),
    [`heap and statements per minute, ${few} sleep`]: await measureIdle(few),
    [`the same, ${sleepers} sleep`]: await measureIdle(sleepers - few),
    [`${children} children, five at a time`]: await ask("children", children)
  }
  child.kill("SIGKILL")
  await once(child, "exit")
  console.error(way, column)
  return column
}

const columns: Array<Readonly<Record<string, string>>> = []
for (const way of Object.keys(names) as ReadonlyArray<Way>) columns.push(await measure(way))
const rows = Object.keys(columns[0] ?? {}).map((title) => [title, ...columns.map((column) => column[title])])
for (const cells of [["", ...Object.values(names)], ["---", ...columns.map(() => "---:")], ...rows])
  console.log(`| ${cells.join(" | ")} |`)
