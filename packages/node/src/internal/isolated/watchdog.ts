/**
 * A thread in a tool's process. It reads a pipe whose other end belongs to the parent process. However the parent ends, the pipe then closes,
 * and this thread kills the process with everything that it has started.
 */
import { killNow } from "@toolscope/support/processes"
import { Socket } from "node:net"
import { workerData } from "node:worker_threads"

const pipe = new Socket({ fd: 4, readable: true, writable: false })
const end = (): void => {
  killNow([{ pid: process.pid, mark: (workerData as { readonly mark: string }).mark }])
  process.kill(process.pid, "SIGKILL")
}
pipe.on("error", end)
pipe.on("close", end)
pipe.resume()
