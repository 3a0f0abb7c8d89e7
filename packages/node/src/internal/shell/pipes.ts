/**
 * Reads the output of a command from bash, in the way that works on this system and runtime.
 */
import { hasProc } from "@toolscope/support/internal/shared/families"
import { constVoid } from "effect/Function"
import { closeSync, constants, openSync, readSync } from "node:fs"
import { Socket } from "node:net"
import type { Readable } from "node:stream"
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises"

/** The bytes are valid only during the call. */
export type OnBytes = (bytes: Uint8Array) => void

export interface Pipe {
  /** The file descriptor of bash to which the command must write. */
  readonly descriptor: number
  /**
   * Delivers the bytes that the pipe still holds, and then discards all later ones. A leftover may go on writing, and must neither block nor keep
   * this process alive.
   */
  readonly finish: () => Promise<void>
}

/** The two ways to read one stream of bash. */
export interface Source {
  /** A real pipe, which bash has made. */
  readonly pipeDescriptor: number
  /** What `spawn` has connected, for systems without `/proc`. Their `/dev/stderr` can open a socket. */
  readonly stdio: Readable & Partial<Pick<Socket, "unref">>
  readonly stdioDescriptor: number
}

type Finish = Pipe["finish"]

const isNode = process.versions["bun"] === undefined && process.versions["deno"] === undefined

let sharedBuffer: Buffer | undefined

/** With a new buffer for each read, a flood would fill the memory faster than it is collected. */
const getSharedBuffer = (): Buffer => (sharedBuffer ??= Buffer.allocUnsafe(65_536))

const lateBytesMillis = 200

const finishStream = async (stream: Source["stdio"]): Promise<void> => {
  // Between two turns of its event loop, Node reads all that the pipe holds. Other runtimes do not promise that, so they get more time.
  for (let turns = 0; turns < 2 && !stream.readableEnded; turns++) await nextTurn()
  const deadline = performance.now() + (isNode ? 0 : lateBytesMillis)
  while (!stream.readableEnded && performance.now() < deadline) await sleep(1)
  stream.unref?.()
}

const readAsSocket = (fd: number, onBytes: OnBytes): Finish => {
  const buffer = getSharedBuffer()
  const onread = { buffer, callback: (length: number): boolean => (onBytes(buffer.subarray(0, length)), true) }
  const socket = new Socket({ fd, readable: true, writable: false, onread }).on("error", constVoid)
  return () => finishStream(socket)
}

/** Enough to empty the largest pipe that Linux allows by default, 1 MiB. */
const readsPerPoll = 16
const longestPauseMillis = 50

/** Bun's `Socket` never reads a file descriptor, and Deno's refuses it. So poll the pipe there, less often while it is silent. */
const readByPolling = (fd: number, onBytes: OnBytes): Finish => {
  const buffer = getSharedBuffer()
  let isOpen = true
  const readOnce = (): boolean => {
    if (!isOpen) return false
    const length = readOrWait(fd, buffer)
    if (length === "empty") return false
    isOpen = length > 0
    if (isOpen) onBytes(buffer.subarray(0, length))
    else closeSync(fd)
    return isOpen
  }
  const readAvailable = (): boolean => {
    let reads = 0
    while (reads < readsPerPoll && readOnce()) reads++
    return reads > 0
  }
  const poll = (lastPauseMillis: number): void => {
    const pauseMillis = readAvailable() ? 1 : Math.min(2 * lastPauseMillis, longestPauseMillis)
    if (isOpen) setTimeout(poll, pauseMillis, pauseMillis).unref()
  }
  poll(1)
  return () => Promise.resolve(void readAvailable())
}

/** Returns 0 at the end of the pipe, and also if it is broken. */
const readOrWait = (fd: number, buffer: Buffer): number | "empty" => {
  try {
    return readSync(fd, buffer)
  } catch (error) {
    return Object(error).code === "EAGAIN" ? "empty" : 0
  }
}

/** Returns `undefined` if we cannot open the pipes of bash. */
const readRealPipe = (pid: number, descriptor: number, onBytes: OnBytes): Finish | undefined => {
  if (!hasProc()) return undefined
  try {
    const fd = openSync(`/proc/${pid}/fd/${descriptor}`, constants.O_RDONLY | constants.O_NONBLOCK)
    return isNode ? readAsSocket(fd, onBytes) : readByPolling(fd, onBytes)
  } catch {
    return undefined
  }
}

export const openPipe = (pid: number, { pipeDescriptor, stdio, stdioDescriptor }: Source, onBytes: OnBytes): Pipe => {
  let isFinished = false
  const deliver: OnBytes = (bytes) => (isFinished ? undefined : onBytes(bytes))
  const finishRealPipe = readRealPipe(pid, pipeDescriptor, deliver)
  if (finishRealPipe === undefined) stdio.on("data", deliver).on("error", constVoid)
  return {
    descriptor: finishRealPipe === undefined ? stdioDescriptor : pipeDescriptor,
    finish: async () => {
      await (finishRealPipe === undefined ? finishStream(stdio) : finishRealPipe())
      isFinished = true
    }
  }
}
