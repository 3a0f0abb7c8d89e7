/**
 * Meets real Python peers: `mcp` and `fastmcp` as servers and as clients of the gateway, and the LiteLLM proxy. Fails unless every check is right.
 *
 * Usage: npm run outside python -- [servers] [clients] [litellm]
 */
import { NodeRuntime } from "@effect/platform-node"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Verdicts } from "./checks.ts"
import { checkClient } from "./clients.ts"
import { libraries } from "./environments.ts"
import { checkProxy } from "./litellm.ts"
import { checkServer } from "./servers.ts"

const parts = ["servers", "clients", "litellm"]
const chosen = process.argv.length > 2 ? process.argv.slice(2) : parts
if (!chosen.every((part) => parts.includes(part))) {
  console.error(`npm run outside python takes any of ${parts.join(", ")}, got ${chosen.join(" ")}`)
  process.exit(2)
}

Effect.gen(function* () {
  const verdicts = new Verdicts()
  const folder = yield* Effect.acquireRelease(
    Effect.sync(() => mkdtempSync(join(tmpdir(), "toolscope-python-"))),
    (folder) => Effect.sync(() => rmSync(folder, { recursive: true }))
  )
  for (const library of libraries)
    for (const transport of ["stdio", "http"] as const) {
      if (chosen.includes("servers")) yield* checkServer(verdicts, folder, library, transport)
      if (chosen.includes("clients")) yield* checkClient(verdicts, folder, library, transport)
    }
  if (chosen.includes("litellm")) yield* checkProxy(verdicts, folder)
  console.log(`${verdicts.right} of ${verdicts.right + verdicts.wrong} checks are right`)
  if (verdicts.wrong > 0) return yield* Effect.fail("a check went wrong")
}).pipe(Effect.scoped, Effect.provide(Logger.layer([])), NodeRuntime.runMain)
