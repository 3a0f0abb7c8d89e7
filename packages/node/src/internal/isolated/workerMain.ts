/**
 * The first file of a tool's worker thread. Messages use a port of their own, so that the tool can use the worker's.
 */
import { type MessagePort, workerData } from "node:worker_threads"
import { parse, type ToChild } from "./messages.ts"
import { run } from "./runFunction.ts"

const { module, name, port, variables } = workerData as {
  readonly module: string
  readonly name: string
  readonly port: MessagePort
  readonly variables: object
}

// Node loads the program's `--env-file` into every worker, regardless of the worker's `env` option
for (const key of Object.keys(process.env)) if (!(key in variables)) Reflect.deleteProperty(process.env, key)

await run(module, name, {
  onMessage: (listener) => {
    port.on("message", (line: string) => {
      const message = parse<ToChild>(line)
      if (message !== undefined) listener(message)
    })
  },
  send: (message, sent) => {
    port.postMessage(JSON.stringify(message))
    sent()
  },
  exit: () => {
    process.exit(0)
  }
})
