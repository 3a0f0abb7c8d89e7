/**
 * Stdio servers in an application that is bundled into one file.
 */
import { assert, it, vi } from "@effect/vitest"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { text } from "node:stream/consumers"
import { build } from "rolldown"
import { folder, isAlive, newFile, serverOf } from "../support.ts"

/** Keeps a server running after the end of its input. */
const lingering = "--import=data:text/javascript,setTimeout(()=>{},120000)"

it.each([
  { format: "cjs", name: "app.cjs", isInstalled: true },
  { format: "esm", name: "app.mjs", isInstalled: true },
  { format: "cjs", name: "app.cjs", isInstalled: false }
] as const)(
  "calls a server from $name, and leaves none after a kill (package installed: $isInstalled)",
  async ({ format, isInstalled, name }) => {
    const cwd = mkdtempSync(join(folder, "bundle-"))
    await build({
      input: join(import.meta.dirname, "../fixtures/bundled.ts"),
      platform: "node",
      logLevel: "silent",
      output: { format, file: join(cwd, name), codeSplitting: false }
    })
    if (isInstalled) symlinkSync(join(import.meta.dirname, "../../../../node_modules"), join(cwd, "node_modules"))
    const server = serverOf("hostile.ts")("up", newFile(), { env: isInstalled ? { NODE_OPTIONS: lingering } : {} })
    const app = spawn(process.execPath, [name, JSON.stringify(server)], { cwd, env: { PATH: process.env.PATH } })
    const errors = text(app.stderr)
    const [pid] = await Promise.race([once(createInterface(app.stdout), "line"), errors.then((why) => [why])])
    app.kill("SIGKILL")
    assert.match(pid, /^\d+$/)
    await vi.waitFor(() => assert.isFalse(isAlive(Number(pid))), 30_000)
    assert.strictEqual((await errors).includes("install @toolscope/mcp beside the bundle"), !isInstalled)
  }
)
