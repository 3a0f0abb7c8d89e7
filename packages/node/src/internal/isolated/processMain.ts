/**
 * The first file of a tool's process. Pipe 3 carries messages, so that no output of the tool can be mistaken for one. A thread watches pipe 4.
 * When the parent process has ended, it ends this process and everything that it started, even if the main thread is in an endless loop.
 */
import { Socket } from "node:net"
import { Worker } from "node:worker_threads"
import { entry } from "./entry.ts"
import { markName } from "./environment.ts"
import { lines, parse, type ToChild } from "./messages.ts"
import { run } from "./runFunction.ts"

const [, , module, name] = process.argv

const file = entry("watchdog")
const watchdog = new Worker(file, {
  workerData: { mark: `${markName}=${process.env[markName]!}` },
  // run from its sources, the watchdog imports the sources of its dependency too
  execArgv: file.pathname.endsWith(".ts") ? ["--conditions=@toolscope/source"] : [],
  stdin: false
})
watchdog.unref()
// nodemon sends SIGUSR2 to all descendants of the parent. That would end this process before its watchdog has ended the others.
if (process.platform !== "win32") process.on("SIGUSR2", () => {})

const channel = new Socket({ fd: 3, readable: true, writable: true })
// the parent has ended or closed the pipe: the watchdog does the rest
channel.on("error", () => {})

await run(module!, name!, {
  onMessage: (listener) => {
    const read = lines(
      Number.POSITIVE_INFINITY,
      (line) => {
        const message = parse<ToChild>(line)
        if (message !== undefined) listener(message)
      },
      () => {}
    )
    channel.on("data", read)
  },
  send: (message, sent) => {
    channel.write(`${JSON.stringify(message)}\n`, () => {
      sent()
    })
  },
  exit: () => {
    process.exit(0)
  }
})
