import * as Effect from "effect/Effect"
import { spawn } from "node:child_process"
import { createInterface } from "node:readline"
import { until } from "../checkout.ts"

export interface Line {
  readonly what: string
  readonly id: string
  readonly at: number
}

/** Starts `worker.ts`, which is killed when the scope closes. */
export const startWorker = Effect.fnUntraced(function* (...args: ReadonlyArray<string>) {
  const lines: Array<Line> = []
  const child = yield* Effect.acquireRelease(
    Effect.sync(() =>
      spawn(process.execPath, ["--conditions=@toolscope/source", `${import.meta.dirname}/worker.ts`, ...args], {
        stdio: ["ignore", "pipe", "inherit"]
      })
    ),
    (child) => Effect.sync(() => child.kill("SIGKILL"))
  )
  createInterface(child.stdout).on("line", (line) => line.startsWith("{") && lines.push(JSON.parse(line) as Line))
  const linesOf = (what: string) => lines.filter((line) => line.what === what)
  yield* until(() => linesOf("ready").length > 0)
  return { linesOf, kill: Effect.sync(() => child.kill("SIGKILL")) }
})
