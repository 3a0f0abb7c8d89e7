/**
 * Starts contenders in processes of their own, and asks them to measure.
 */
import { type ChildProcess, fork } from "node:child_process"
import type { Kind, Name } from "./contenders.ts"
import type { StepRequest } from "./stepWorker.ts"
import type { Request } from "./worker.ts"

const worker = new URL("./worker.ts", import.meta.url).pathname

/** `options`: more options for Node. */
export const start = (name: Name, kind: Kind, ...options: ReadonlyArray<string>): ChildProcess =>
  fork(worker, [name, kind], { execArgv: [...process.execArgv, "--expose-gc", ...options] })

export const ask = <A>(child: ChildProcess, request: Request | StepRequest): Promise<A> =>
  new Promise((resolve, reject) => {
    const ended = () => {
      reject(new Error("a contender ended before it had answered"))
    }
    child.once("exit", ended)
    child.once("message", (answer) => {
      child.off("exit", ended)
      resolve(answer as A)
    })
    child.send(request)
  })
