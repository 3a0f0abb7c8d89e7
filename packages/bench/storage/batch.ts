/**
 * `npm run bench batch [-- --documents N] [--only TEXT]`: a batch that is killed at 80 % and continued, with a job for each document, as one
 * workflow of `effect/workflow`, as a workflow for each document, and on `effect/ai` with a table of answers. The provider counts the answers.
 */
import assert from "node:assert"
import { fork } from "node:child_process"
import { once } from "node:events"
import { globSync, mkdtempSync, rmSync, statSync } from "node:fs"
import { createServer, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { tmpdir } from "node:os"
import { text } from "node:stream/consumers"
import { parseArgs } from "node:util"
import { startPostgres } from "../../durable/test/postgres.ts"
import type { Settings } from "./batchWorker.ts"

const { values } = parseArgs({
  options: { documents: { type: "string", default: "5000" }, only: { type: "string", default: "" } }
})
const documents = Number(values.documents)
assert(Number.isInteger(documents) && documents >= 10, "--documents must be a whole number, at least 10")

const answer = (body: string, response: ServerResponse): void => {
  const message = { role: "assistant", content: JSON.stringify({ summary: /doc-\d+/.exec(body)![0] }) }
  const common = {
    id: "1",
    created: 1,
    model: "mock",
    usage: { prompt_tokens: 500, completion_tokens: 10, total_tokens: 510 }
  }
  const completion = (choice: object): string =>
    JSON.stringify({ ...common, choices: [{ index: 0, finish_reason: "stop", ...choice }] })
  if (JSON.parse(body).stream === true)
    response
      .writeHead(200, { "content-type": "text/event-stream" })
      .end(`data: ${completion({ delta: message })}\n\ndata: [DONE]\n\n`)
  else response.writeHead(200, { "content-type": "application/json" }).end(completion({ message }))
}

/** Runs one process, and kills it once it has finished or has got `mostAnswers`. */
const runProcess = async (way: Settings["way"], store: string, mostAnswers: number) => {
  let answers = 0
  const provider = createServer((request, response) => {
    const reply = (body: string): void => {
      if (answers === mostAnswers) return
      answer(body, response)
      if (++answers === mostAnswers) child.send("usage")
    }
    text(request).then(reply, () => response.destroy())
  })
  await once(provider.listen(0, "127.0.0.1"), "listening")
  const settings: Settings = {
    way,
    store,
    documents,
    apiUrl: `http://127.0.0.1:${(provider.address() as AddressInfo).port}`
  }
  const child = fork(new URL("batchWorker.ts", import.meta.url), [JSON.stringify(settings)], {
    execArgv: ["--no-warnings"]
  })
  const exited = once(child, "exit")
  const [usage] = await Promise.race([once(child, "message"), exited.then(() => [])])
  child.kill("SIGKILL")
  await exited
  provider.close().closeAllConnections()
  assert(usage !== undefined, `the way "${way}" has failed`)
  const { maxRSS, systemCPUTime, userCPUTime } = usage as NodeJS.ResourceUsage
  return { answers, cpuMillis: (systemCPUTime + userCPUTime) / 1_000, peakMegabytes: maxRSS / 1_000 }
}

interface Store extends AsyncDisposable {
  readonly address: string
  readonly countBytes: () => number
}

const stores: Record<string, () => Promise<Store>> = {
  SQLite: async () => {
    const folder = mkdtempSync(`${tmpdir()}/toolscope-batch-`)
    return {
      address: `${folder}/store.db`,
      countBytes: () => globSync(`${folder}/*`).reduce((sum, file) => sum + statSync(file).size, 0),
      [Symbol.asyncDispose]: async () => rmSync(folder, { recursive: true })
    }
  },
  PostgreSQL: async () => {
    const server = await startPostgres()
    const address = server.newDatabase()
    const sizes = "SELECT sum(pg_total_relation_size(relid)) FROM pg_stat_user_tables"
    return {
      address,
      countBytes: () => Number(server.query(address, sizes)),
      [Symbol.asyncDispose]: server[Symbol.asyncDispose]
    }
  }
}

console.log("| store | way | peak memory | CPU for a document | stored for a document | answers paid twice |")
for (const [name, open] of Object.entries(stores))
  for (const way of ["plain", "workflow", "workflows", "jobs"] as const) {
    if (!`${name} ${way}`.includes(values.only)) continue
    await using store = await open()
    const first = await runProcess(way, store.address, Math.floor(0.8 * documents))
    const second = await runProcess(way, store.address, Infinity)
    const cells = [
      `${Math.round(Math.max(first.peakMegabytes, second.peakMegabytes))} MB`,
      `${((first.cpuMillis + second.cpuMillis) / documents).toFixed(1)} ms`,
      `${(store.countBytes() / 1_000 / documents).toFixed(2)} kB`,
      first.answers + second.answers - documents
    ]
    console.log(`| ${name} | ${way} | ${cells.join(" | ")} |`)
  }
