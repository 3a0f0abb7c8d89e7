/**
 * A child process in its own process group. Its output never mixes with ours.
 *
 * `onEnd` is called once the process has exited, its pipes are closed, and the rest of its group has been killed.
 */
import * as Processes from "@toolscope/support/processes"
import { spawn } from "node:child_process"
import type { Duplex, Readable } from "node:stream"
import { fileURLToPath } from "node:url"
import { entry } from "./entry.ts"
import { environment, nodeOptions } from "./environment.ts"
import { type Ended, type Host, type Listener, maxAnswerBytes, type Setup } from "./host.ts"
import { lines, parse, type ToParent } from "./messages.ts"
import { redact, tailOf } from "./tail.ts"
import { killAll } from "./kill.ts"

/** Milliseconds that we wait for the last output after the exit. Processes that it left behind may keep the pipes open. */
const closing = 250

export const processHost = (setup: Setup, listener: Listener): Host => {
  const { env, mark, memory, module, name } = setup
  const secrets = Object.values(env)
  const child = spawn(
    process.execPath,
    [...nodeOptions(process.execArgv, memory), fileURLToPath(entry("processMain")), module, name],
    {
      // an application that Bun has compiled would otherwise start itself again
      env: { ...environment(env, mark), ...("bun" in process.versions && { BUN_BE_BUN: "1" }) },
      stdio: ["ignore", "pipe", "pipe", "pipe", "pipe"],
      // its own process group: we can kill it as a whole, and Ctrl-C in a terminal does not reach it
      detached: process.platform !== "win32",
      windowsHide: true
    }
  )
  let hasExited = false
  let ended: Ended | undefined
  let isOver = false
  let killing: Promise<number> | undefined
  let timer: NodeJS.Timeout | undefined

  child.on("error", (error) => {
    // after the start, this only means that a signal could not be sent: the exit is still to come
    if (child.pid !== undefined) return
    ended = { isStillborn: true, error: redact(error.message, secrets) }
    finish()
  })
  // `stdio` is missing if we have run out of file descriptors
  const [, out, err, channel, guard] = (child.stdio as typeof child.stdio | undefined) ?? []
  const stdout = tailOf(out as Readable | undefined, secrets)
  const stderr = tailOf(err as Readable | undefined, secrets)
  const kill = (): void => {
    killing ??= killAll({ pid: child.pid, hasExited: () => hasExited, mark })
  }
  const finish = (): void => {
    if (isOver) return
    isOver = true
    clearTimeout(timer)
    for (const stream of [channel, guard, out, err]) stream?.destroy()
    const outOfMemory = stderr.includes("heap out of memory")
    void Promise.resolve(killing).then((killed) => {
      listener.onEnd({
        ...ended,
        ...(outOfMemory ? { outOfMemory } : {}),
        ...(killed === undefined ? {} : { killed })
      })
    })
  }

  child.once("exit", (exitCode, signal) => {
    hasExited = true
    ended = { ...(exitCode === null ? {} : { exitCode }), ...(signal === null ? {} : { signal }) }
    // the process may have left others in its group; the system does not reuse the number of a group with members. After a crash, more may be
    // left elsewhere
    const hasLeft = process.platform !== "win32" && Processes.signal(-child.pid!, 0)
    if (hasLeft || exitCode !== 0) kill()
    timer = setTimeout(() => {
      // if our event loop was blocked, the exit may arrive before the answer: this turn of the loop still reads it
      setImmediate(finish)
    }, closing)
  })
  child.once("close", finish)

  for (const stream of [channel, guard]) stream?.on("error", () => {})
  ;(guard as Duplex | undefined)?.resume()
  ;(channel as Duplex | undefined)?.on(
    "data",
    lines(
      maxAnswerBytes,
      (line) => {
        const message = isOver ? undefined : parse<ToParent>(line)
        if (message !== undefined) listener.onMessage(message)
      },
      listener.onTooLong
    )
  )

  return {
    stdout: stdout.lines,
    stderr: stderr.lines,
    send: (message) => {
      const pipe = channel as Duplex | undefined
      if (pipe?.writable === true) pipe.write(`${JSON.stringify(message)}\n`)
    },
    kill: () => {
      if (hasExited || child.pid === undefined) return false
      kill()
      return true
    }
  }
}
