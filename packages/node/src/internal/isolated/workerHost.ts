/**
 * A worker thread of our own process. It can be ended even during an endless loop. Its output never mixes with ours. If it is stopped or crashes,
 * we also kill the processes that it started, which we find by their mark (Linux only).
 */
import { MessageChannel, receiveMessageOnPort, Worker } from "node:worker_threads"
import { entry } from "./entry.ts"
import { environment } from "./environment.ts"
import { type Ended, type Host, type Listener, maxAnswerBytes, type Setup } from "./host.ts"
import { parse, type ToParent } from "./messages.ts"
import { redact, tailOf } from "./tail.ts"
import { killAll } from "./kill.ts"

export const workerHost = (setup: Setup, listener: Listener): Host => {
  const { env, mark, memory, module, name } = setup
  const secrets = Object.values(env)
  const { port1: ours, port2: port } = new MessageChannel()
  const variables = environment(env, mark)
  let worker: Worker
  try {
    worker = new Worker(entry("workerMain"), {
      workerData: { module, name, port, variables },
      transferList: [port],
      env: variables,
      stdin: false,
      stdout: true,
      stderr: true,
      ...(memory === undefined ? {} : { resourceLimits: { maxOldGenerationSizeMb: memory } })
    })
  } catch (error) {
    ours.close()
    queueMicrotask(() => {
      listener.onEnd({ isStillborn: true, error: redact((error as Error).message, secrets) })
    })
    return { stdout: () => [], stderr: () => [], send: () => {}, kill: () => false }
  }
  const stdout = tailOf(worker.stdout, secrets)
  const stderr = tailOf(worker.stderr, secrets)
  let error: string | undefined
  let outOfMemory = false
  let hasExited = false
  let isStopped = false

  const receive = (line: string): void => {
    if (line.length > maxAnswerBytes) return listener.onTooLong()
    const message = parse<ToParent>(line)
    if (message !== undefined) listener.onMessage(message)
  }
  ours.on("message", receive)
  worker.on("error", (thrown: unknown) => {
    const { code } = thrown as { readonly code?: unknown }
    outOfMemory = code === "ERR_WORKER_OUT_OF_MEMORY"
    const text = thrown instanceof Error ? `${thrown.name}: ${thrown.message}` : String(thrown)
    error = redact(text, secrets)
  })
  worker.once("exit", (exitCode) => {
    hasExited = true
    // the last messages may still be unread
    for (let next = receiveMessageOnPort(ours); next !== undefined; next = receiveMessageOnPort(ours)) {
      receive(next.message as string)
    }
    ours.close()
    const ended: Ended = {
      exitCode,
      ...(error === undefined ? {} : { error }),
      ...(outOfMemory ? { outOfMemory } : {})
    }
    const killing = isStopped || exitCode !== 0 ? killAll({ pid: undefined, mark }) : Promise.resolve(0)
    // the last output is read in this turn of the loop
    setImmediate(() => {
      void killing.then((others) => {
        listener.onEnd({ ...ended, killed: others + 1 })
      })
    })
  })

  return {
    stdout: stdout.lines,
    stderr: stderr.lines,
    send: (message) => {
      isStopped ||= message.type === "stop"
      if (!hasExited) ours.postMessage(JSON.stringify(message))
    },
    kill: () => {
      if (hasExited) return false
      isStopped = true
      void worker.terminate()
      return true
    }
  }
}
