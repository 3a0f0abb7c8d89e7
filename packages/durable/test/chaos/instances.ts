/**
 * Processes of an application that answer the requests of their parent, and that the parent may kill or freeze.
 */
import { fork } from "node:child_process"
import { once } from "node:events"
import { fileURLToPath } from "node:url"

export interface Instance<Request> {
  readonly pid: number
  /** Returns `undefined` if the process has ended without an answer. */
  readonly send: (request: Request) => Promise<string | undefined>
  readonly signal: (signal: NodeJS.Signals) => void
  readonly kill: () => Promise<void>
  /** The last output of a process that has ended by itself. */
  readonly crash: () => string | undefined
  readonly [Symbol.asyncDispose]: () => Promise<void>
}

/** Starts a module that calls `serve`, and waits until it does. The module finds `settings` in its first argument, as JSON. */
export const startInstance = async <Request>(module: URL, settings: unknown): Promise<Instance<Request>> => {
  const child = fork(fileURLToPath(module), [JSON.stringify(settings)], {
    execArgv: ["--conditions=@toolscope/source"],
    silent: true
  })
  let output = ""
  for (const stream of [child.stdout!, child.stderr!])
    stream.on("data", (bytes: Buffer) => (output = (output + bytes.toString()).slice(-4_000)))
  const ended = once(child, "close").then(() => undefined)
  if ((await Promise.race([once(child, "message"), ended])) === undefined)
    throw new Error(`an instance did not start: ${output}`)

  const waiting: Array<(answer: string) => void> = []
  child.on("message", ([number, answer]: [number, string]) => waiting[number]!(answer))
  const ask = (request: Request) =>
    new Promise<string>((resolve) => child.send([waiting.push(resolve) - 1, request], () => {}))
  const kill = () => (child.kill("SIGKILL"), ended)
  return {
    pid: child.pid!,
    send: (request) => Promise.race([ask(request), ended]),
    signal: (signal) => void child.kill(signal),
    kill,
    crash: () => (child.exitCode === null ? undefined : output),
    [Symbol.asyncDispose]: kill
  }
}

/** An error is an answer too. The process ends with its parent. */
export const serve = (handle: (request: never) => Promise<string>): void => {
  process.on("disconnect", () => process.exit(1))
  process.on("message", ([number, request]: [number, never]) => {
    void handle(request)
      .catch(String)
      .then((answer) => process.send!([number, answer]))
  })
  process.send!("up")
}
