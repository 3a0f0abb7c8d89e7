/**
 * `npm run bench ratios -- [GROUP…]`: the time of a `Program` as a multiple of that of DBOS, on one PostgreSQL with `fsync` on.
 *
 * The groups are `local`, `distant`, `burst`, `history`, `key` and `many`. The default is the first two. `--scale 0.1` shrinks the
 * other four. Each group gives each contender a new process and a new database, and they take turns.
 */
import { fork } from "node:child_process"
import { once } from "node:events"
import { parseArgs } from "node:util"
import { startPostgresWith } from "../../durable/test/postgres.ts"
import { installPinned } from "../../eval/peers/install.ts"
import { startNetwork } from "../../proof/outside/once/network.ts"
import type { Request, Way } from "./ratiosWorker.ts"

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { scale: { type: "string", default: "1" } }
})
const scaled = (size: number): number => Math.ceil(size * Number(values.scale))

installPinned(new URL("peer/", import.meta.url), "DBOS")
await using postgres = await startPostgresWith(["fsync=on", "max_connections=300"])

const startContender = async (way: Way, distanceMillis: number, stack: AsyncDisposableStack) => {
  const database = postgres.newDatabase()
  const url = distanceMillis === 0 ? database : stack.use(await startNetwork(database, distanceMillis)).url
  const child = fork(new URL("ratiosWorker.ts", import.meta.url), [way, url])
  child.once("exit", (code) => {
    if (!child.killed) throw new Error(`the process of ${way} has ended with ${code}`)
  })
  stack.defer(async () => {
    child.kill("SIGKILL")
    await once(child, "exit")
  })
  await once(child, "message")
  const ask = async (...request: Request): Promise<number> => {
    child.send(request)
    return (await once(child, "message"))[0]
  }
  await ask("warmUp", 6)
  return { ask, query: (sql: string) => postgres.query(database, sql) }
}

type Contender = Awaited<ReturnType<typeof startContender>>
type Compare = (title: string, ...request: Request) => Promise<void>

const withContenders = async (
  distanceMillis: number,
  use: (compare: Compare, program: Contender, dbos: Contender) => Promise<void>
): Promise<void> => {
  await using stack = new AsyncDisposableStack()
  const [program, dbos] = await Promise.all([
    startContender("program", distanceMillis, stack),
    startContender("dbos", distanceMillis, stack)
  ])
  const compare: Compare = async (title, ...request) => {
    const theirs = await dbos.ask(...request)
    const ours = await program.ask(...request)
    console.log(`| ${title} | ${ours.toFixed(1)} ms | ${theirs.toFixed(1)} ms | ${(ours / theirs).toFixed(2)} |`)
  }
  await use(compare, program, dbos)
}

/** Copies the rows of the job `original`. The triggers are off, because the copies include the rows of the indexes. */
const copyOriginal = ({ query }: Contender, idColumnByTable: Readonly<Record<string, string>>, count: number): void => {
  for (const [table, idColumn] of Object.entries(idColumnByTable)) {
    const columns = query(`SELECT attname FROM pg_attribute
      WHERE attrelid = '${table}'::regclass AND attnum > 0 AND NOT attisdropped AND attidentity = ''`)
      .trim()
      .split("\n")
    const copies = columns.map((name) => (name === idColumn ? `replace(${name}, 'original', 'copy-' || n)` : name))
    query(`SET session_replication_role = replica; INSERT INTO ${table} (${columns.join(", ")})
      SELECT ${copies.join(", ")} FROM ${table}, generate_series(1, ${count}) n WHERE ${idColumn} LIKE 'original%'`)
  }
  query("ANALYZE")
}

const compareAtDistance = async (compare: Compare, distanceMillis: number): Promise<void> => {
  await compare(`one job of five calls, ${distanceMillis} ms away`, "one", 31)
  await compare(`from an answer to the next call, ${distanceMillis} ms away`, "answer", 15)
}

const groups: Readonly<Record<string, () => Promise<void>>> = {
  local: () =>
    withContenders(0, async (compare) => {
      await compareAtDistance(compare, 0)
      await compare("from a signal to the next call of a job at rest", "signal", 15)
      await compare("200 children", "children", 200)
      await compare("a page of 50", "page", 50)
      await compare("from a call to its event", "event", 11)
      await compare("a wake-up after 100 signals", "wakeUp", 100)
    }),
  distant: async () => {
    for (const millis of [1, 5]) await withContenders(millis, (compare) => compareAtDistance(compare, millis))
  },
  burst: () => withContenders(0, (compare) => compare(`a burst of ${scaled(2_000)} jobs`, "burst", scaled(2_000))),
  history: () =>
    withContenders(0, (compare) => compare(`a wake-up after ${scaled(1_000)} signals`, "wakeUp", scaled(1_000))),
  key: () =>
    withContenders(0, async (compare) => {
      await compare(`each start of ${scaled(10_000)} jobs with one key`, "fillQueue", scaled(10_000))
      await compare("each of the first 100 of those jobs", "drainQueue", 100)
    }),
  many: () =>
    withContenders(0, async (compare, program, dbos) => {
      const count = scaled(100_000)
      await Promise.all([program.ask("runOriginal", 0), dbos.ask("runOriginal", 0)])
      const ourTables = {
        toolscope_sessions: "id",
        toolscope_ticks: "session",
        toolscope_mail: "session",
        toolscope_jobs: "session"
      }
      copyOriginal(program, ourTables, count)
      copyOriginal(dbos, { "dbos.workflow_status": "workflow_uuid", "dbos.operation_outputs": "workflow_uuid" }, count)
      await compare(`a page of 50 among ${count} jobs`, "page", 50)
      await compare(`from a call to its event, among ${count} jobs`, "event", 11)
    })
}

console.log("| | a `Program` | DBOS | ratio |\n| --- | ---: | ---: | ---: |")
for (const name of positionals.length > 0 ? positionals : ["local", "distant"]) {
  const group = groups[name]
  if (group === undefined) throw new Error(`the groups are ${Object.keys(groups).join(", ")}, got "${name}"`)
  await group()
}
