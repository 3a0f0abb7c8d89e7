/**
 * `client.py` uses `toolscope mcp`, which stands in front of `library.py`.
 */
import * as Effect from "effect/Effect"
import { execFile } from "node:child_process"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"
import { freePort } from "../llama/server.ts"
import type { Verdicts } from "./checks.ts"
import { libraries, type Library, offline, programIn, serve } from "./environments.ts"
import { contracts, entryOf, type Transport } from "./servers.ts"

const command = ["--conditions=@toolscope/source", join(import.meta.dirname, "../../../cli/src/bin.ts"), "mcp"]

export const checkClient = Effect.fnUntraced(function* (
  verdicts: Verdicts,
  folder: string,
  { environment, module, title: name }: Library,
  transport: Transport
) {
  const title = `client ${name} over ${transport}`
  const ledger = join(folder, title)
  const config = `${ledger}.json`
  const toolscope = { tools: contracts, startTimeout: "2 minutes" }
  writeFileSync(ledger, "")
  writeFileSync(config, JSON.stringify({ mcpServers: { library: { ...entryOf(libraries[1]!, ledger), toolscope } } }))

  const gateway = [...command, "--mcp", config, "--approve", "byContract"]
  const port = yield* Effect.promise(freePort)
  if (transport === "http") yield* serve(process.execPath, [...gateway, "--http", String(port)], port)
  const target = transport === "http" ? [`http://127.0.0.1:${port}/mcp`] : [process.execPath, ...gateway]
  const args = [join(import.meta.dirname, "client.py"), module, ledger, ...target]
  const python = programIn(environment)
  const { stdout } = yield* Effect.promise((signal) =>
    promisify(execFile)(python, args, { env: { ...process.env, ...offline }, signal, timeout: 600_000 })
  )
  for (const line of stdout.trim().split("\n")) {
    const [check, fault]: [string, string | null] = JSON.parse(line)
    verdicts.note(`${title}: ${check}`, fault)
  }
}, Effect.scoped)
