/**
 * A real `llama-server` with the puppet model, and a proxy in front of it that tells the puppet what to say.
 */
import * as Effect from "effect/Effect"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { createServer, request as send } from "node:http"
import type { AddressInfo } from "node:net"
import { setTimeout as sleep } from "node:timers/promises"
import { listen } from "../../../integration/test/providers/completions.ts"
import { type Call, type Format, written } from "./formats.ts"
import { endless, saying } from "./puppet.ts"

export const program = process.env["LLAMA_SERVER"] ?? "llama-server"

export const freePort = async (): Promise<number> => {
  const probe = createServer().listen(0, "127.0.0.1")
  await once(probe, "listening")
  const { port } = probe.address() as AddressInfo
  await once(probe.close(), "close")
  return port
}

/** A token is a byte, so this context is about as small as 3,000 tokens of a real model. */
export const context = 12_288

/** Runs the server until the scope closes, and returns its URL. */
export const start = Effect.fnUntraced(function* (model: string, template: string, { args = [] }: Format) {
  const port = yield* Effect.promise(freePort)
  const fixed = `--host 127.0.0.1 --port ${port} -t 1 -np 1 -c ${context} --offline --no-webui --no-warmup --jinja`
  const child = yield* Effect.acquireRelease(
    Effect.sync(() => spawn(program, ["-m", model, "--chat-template-file", template, ...fixed.split(" "), ...args])),
    (child) => Effect.sync(() => child.kill("SIGKILL"))
  )
  let log = ""
  for (const out of [child.stdout, child.stderr])
    out.on("data", (data: Buffer) => (log = (log + String(data)).slice(-2_000)))
  const url = `http://127.0.0.1:${port}`
  const isReady = () =>
    fetch(`${url}/health`).then(
      ({ ok }) => ok,
      () => false
    )
  while (!(yield* Effect.promise(isReady))) {
    if (child.exitCode !== null || child.signalCode !== null)
      return yield* Effect.die(new Error(`llama-server ended:\n${log}`))
    yield* Effect.promise(() => sleep(50))
  }
  return url
})

/** A text, calls, or `null` for an answer without end. */
export type Line = string | ReadonlyArray<Call> | null

/** `next` gets the request, and the number of those that the server has accepted. `statuses` lists its responses. */
export const prompter = Effect.fnUntraced(function* (
  server: string,
  format: Format,
  next: (request: any, accepted: number) => Line
) {
  const statuses: Array<number> = []
  const url = yield* listen((request, response) => {
    const line = next(request, statuses.filter((status) => status === 200).length)
    const passed = send(`${server}/v1/chat/completions`, { method: "POST" }, (answer) => {
      statuses.push(answer.statusCode!)
      answer.pipe(response.writeHead(answer.statusCode!, answer.headers))
    })
    passed.on("error", () => response.destroy())
    response.on("close", () => passed.destroy())
    passed.end(JSON.stringify({ ...request, ...(line === null ? endless : saying(written(format, line))) }))
  })
  return { url, statuses }
})
