/**
 * The pinned Python peers. `mcp` 1 and 2 exclude each other, and LiteLLM pins its own, so each set gets a virtual environment.
 */
import * as Effect from "effect/Effect"
import { spawn, spawnSync } from "node:child_process"
import { createHash } from "node:crypto"
import { once } from "node:events"
import { existsSync, writeFileSync } from "node:fs"
import { connect } from "node:net"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"

const pins = {
  installer: ["uv==0.14.1"],
  older: ["mcp==1.30.0", "fastmcp==2.14.7", "pydantic==2.14.4"],
  newer: ["mcp==2.4.1", "fastmcp==4.2.12", "pydantic==2.14.4"],
  proxy: ["litellm[proxy]==1.116.0"]
} as const

export type Environment = keyof typeof pins

export interface Library {
  readonly title: string
  readonly environment: Environment
  readonly module: "mcp" | "fastmcp"
}

export const libraries: ReadonlyArray<Library> = [
  { title: "mcp 1", environment: "older", module: "mcp" },
  { title: "mcp 2", environment: "newer", module: "mcp" },
  { title: "fastmcp 2", environment: "older", module: "fastmcp" },
  { title: "fastmcp 4", environment: "newer", module: "fastmcp" }
]

/** Keeps the peers from looking for news, prices or updates. */
export const offline: Readonly<Record<string, string>> = {
  FASTMCP_CHECK_FOR_UPDATES: "off",
  LITELLM_LOCAL_ANTHROPIC_BETA_HEADERS: "True",
  LITELLM_LOCAL_AUTOROUTER_PRESETS: "True",
  LITELLM_LOCAL_BLOG_POSTS: "True",
  LITELLM_LOCAL_MODEL_COST_MAP: "True",
  LITELLM_LOCAL_POLICY_TEMPLATES: "True"
}

const python = process.env["PYTHON"] ?? "python3"
const cache = join(import.meta.dirname, "../../../../.cache/python")

const install = (program: string, ...args: ReadonlyArray<string>): void => {
  if (spawnSync(program, args, { stdio: "inherit" }).status !== 0)
    throw new Error(`${program} ${args.join(" ")} failed. Install Python 3.15, or put its path into PYTHON`)
}

/** Returns the path of a program in that environment, which the first call makes. */
export const programIn = (environment: Environment, name = "python"): string => {
  const packages = pins[environment]
  const hash = createHash("sha256").update(packages.join()).digest("hex").slice(0, 8)
  const folder = join(cache, `${environment}-${hash}`)
  const complete = join(folder, "complete")
  if (!existsSync(complete)) {
    const own = join(folder, "bin/python")
    install(python, "-m", "venv", "--clear", folder)
    if (environment === "installer") install(own, "-m", "pip", "install", "--quiet", ...packages)
    else install(programIn("installer", "uv"), "pip", "install", "--quiet", "--python", own, ...packages)
    writeFileSync(complete, "")
  }
  return join(folder, "bin", name)
}

const isListening = async (port: number): Promise<boolean> => {
  const socket = connect(port, "127.0.0.1")
  try {
    await once(socket, "connect")
    return true
  } catch {
    return false
  } finally {
    socket.destroy()
  }
}

/** Runs a server until the scope closes, and waits until it listens on the port. */
export const serve = Effect.fnUntraced(function* (program: string, args: ReadonlyArray<string>, port: number) {
  const child = yield* Effect.acquireRelease(
    Effect.sync(() => spawn(program, args, { env: { ...process.env, ...offline } })),
    (child) => Effect.sync(() => child.kill("SIGTERM"))
  )
  let output = ""
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (data: Buffer) => (output = (output + String(data)).slice(-2_000)))
  const giveUpAt = Date.now() + 300_000
  while (!(yield* Effect.promise(() => isListening(port)))) {
    const hasEnded = child.exitCode !== null || child.signalCode !== null
    if (hasEnded || Date.now() > giveUpAt) return yield* Effect.die(new Error(`${program} did not start:\n${output}`))
    yield* Effect.promise(() => sleep(100))
  }
})
