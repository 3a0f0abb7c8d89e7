import { assert, it } from "@effect/vitest"
import { spawn } from "node:child_process"
import { randomUUID } from "node:crypto"
import { once } from "node:events"
import { fileURLToPath } from "node:url"

const main = fileURLToPath(new URL("../../src/internal/transport/watchdogMain.ts", import.meta.url))

it.skipIf(process.platform === "win32")(
  "the watchdog outlasts the signal of a restart, and ends the server",
  async () => {
    const server = spawn("sleep", ["10"], { detached: true, stdio: "ignore" })
    const exited = once(server, "exit")
    const watchdog = spawn(process.execPath, ["--conditions=@toolscope/source", main, `MARK=${randomUUID()}`])
    // more than a pipe holds, so the write ends only once the watchdog reads
    const lines = `started ${server.pid}\n${"ended 0\n".repeat(100_000)}`
    await new Promise((resolve) => watchdog.stdin.write(lines, resolve))
    for (const signal of ["SIGUSR2", "SIGQUIT", "SIGALRM"] as const) watchdog.kill(signal)
    watchdog.stdin.end()
    assert.deepStrictEqual(await exited, [null, "SIGKILL"])
  }
)
