/**
 * A server as a child process: one JSON message per line, over its standard input and output.
 *
 * Unlike the SDK's own transport, this one
 *
 * - knows how the process ended, and its last lines on standard error;
 * - gives the server its own process group. So Ctrl-C in a terminal reaches only us, and we can stop the calls in order;
 * - ends everything that the server started, also behind a launcher such as `npx`;
 * - keeps the server from writing to our standard output and error.
 */
import type { JSONRPCMessage } from "@modelcontextprotocol/client"
import { getDefaultEnvironment } from "@modelcontextprotocol/client/stdio"
import { JSONRPCMessageSchema } from "@modelcontextprotocol/core"
import * as Processes from "@toolscope/support/processes"
import { spawn } from "cross-spawn"
import type { ChildProcess } from "node:child_process"
import { randomUUID } from "node:crypto"
import { StringDecoder } from "node:string_decoder"
import { statSync } from "node:fs"
import { setTimeout as sleep } from "node:timers/promises"
import type { Stdio } from "../../Config.ts"
import { CannotStart, describeEnd, NotFound } from "../../McpError.ts"
import type { Secrets } from "../config/secrets.ts"
import { cleaned } from "../text.ts"
import {
  closeMillis,
  type Connection,
  type EndOf,
  failed,
  findTooManyValues,
  Lost,
  NotSent,
  TooLarge,
  withType
} from "./connection.ts"
import { edgesOf, idOf, Lines } from "./lines.ts"
import { parseMessage } from "./nulls.ts"
import { dismissGuard, keepGuard, markName, owner, tellGuard } from "./watchdog.ts"
import { writable } from "./wire.ts"

/** Milliseconds until a killed process has disappeared, at most. */
const killMillis = 1_000
const maxStderrChars = 4_000
const maxStderrLines = 10
const maxLineChars = 500
/** A line of a stack trace of Node. Ten of them would hide the error above. */
const frame = /^\s+at .*:\d+:\d+\)?/

interface Ended {
  readonly exitCode: number | undefined
  readonly signal: string | undefined
}

/** Servers to kill when this process exits. */
const live = new Set<ServerProcess>()
const killAll = () => {
  Processes.killNow([...live].map(({ target }) => target))
}

export class ServerProcess implements Connection {
  onclose?: () => void
  onerror?: (error: Error) => void
  onmessage?: (message: JSONRPCMessage) => void
  readonly canStayBeside = false
  /** By `pid` and `stderr` the SDK knows a process, which may not answer a question before `initialize`. */
  readonly stderr = null
  /** How the process ended; `undefined` while it runs. */
  private ended: Ended | undefined
  /** The first line on standard output that was not a message. */
  garbage: string | undefined

  private readonly server: Stdio
  private readonly secrets: Secrets
  private readonly lines: Lines
  private child: ChildProcess | undefined
  private readonly finished: Promise<void>
  private onFinished = () => {}
  private writing = Promise.resolve()
  private groupIsGone = false
  private stderrText = ""
  private stderrIsCut = false
  private closed = false
  private closing: Promise<void> | undefined
  /** Marks everything that the server starts. */
  private readonly mark = `${owner}/${randomUUID()}`
  private killed: ReadonlyArray<Processes.Process> | undefined

  private readonly onStderr: (text: string) => void

  /** `limit`: bytes of a message. `onStderr` receives the end of standard error, each time that it grows. */
  constructor(server: Stdio, secrets: Secrets, limit: number, onStderr: (text: string) => void = () => {}) {
    this.onStderr = onStderr
    this.server = server
    this.secrets = secrets
    const refuse = (error: TooLarge, id: number | undefined): void => {
      this.onerror?.(error)
      // we cannot tell which request this answers, so no answer can be trusted any more
      if (id === undefined) this.kill()
      else this.onmessage?.(failed(id, error))
    }
    this.lines = new Lines(
      limit,
      (line) => {
        const error = findTooManyValues(line)
        if (error === undefined) this.receive(line)
        else refuse(error, idOf(edgesOf(line)))
      },
      (long) => refuse(new TooLarge(limit), idOf(long))
    )
    this.finished = new Promise((resolve) => {
      this.onFinished = resolve
    })
  }

  start(): Promise<void> {
    const { args = [], command, cwd, env } = this.server
    if (cwd !== undefined && !isDirectory(cwd)) {
      return Promise.reject(
        new CannotStart({ detail: this.secrets.redact(`its cwd ${JSON.stringify(cwd)} is not a directory`) })
      )
    }
    keepGuard()
    return new Promise((resolve, reject) => {
      try {
        this.child = spawn(command, args, {
          cwd,
          env: { ...getDefaultEnvironment(), ...env, [markName]: this.mark },
          stdio: ["pipe", "pipe", "pipe"],
          detached: process.platform !== "win32",
          windowsHide: true
        })
      } catch (error) {
        reject(this.startError(error))
        return
      }
      this.child.once("spawn", () => {
        if (live.size === 0) process.on("exit", killAll)
        live.add(this)
        tellGuard("started", this.child!.pid!)
        resolve()
      })
      this.child.on("error", (error) => {
        reject(this.startError(error))
        this.onerror?.(error)
      })
      this.listen(this.child)
    })
  }

  private listen(child: ChildProcess): void {
    child.once("exit", (exitCode, signal) => {
      this.ended = { exitCode: exitCode ?? undefined, signal: signal ?? undefined }
      // the system may now reuse the process number, unless others of the group still run
      this.groupIsGone = !this.signal(0)
      // on Linux the watchdog finds the rest of the group by its mark
      if (this.groupIsGone || process.platform === "linux") tellGuard("ended", child.pid!)
      // read the last output, but do not wait forever: a child of the server may keep the pipes open
      setTimeout(() => {
        this.finish()
      }, 250)
    })
    child.once("close", () => {
      if (this.killed === undefined) this.finish()
      else
        void Processes.whenGone(this.killed, killMillis).then(() => {
          this.finish()
        })
    })
    child.stdin!.on("error", (error) => this.onerror?.(error))
    child.stdout!.on("error", (error) => this.onerror?.(error))
    child.stdout!.on("data", (chunk: Buffer) => {
      this.lines.push(chunk)
    })
    // a server that has closed stdout can never answer, so give it 500 ms to exit, then shut it down
    child.stdout!.once("end", () => {
      void this.endsWithin(500).then(() => (this.isUp ? this.close() : undefined))
    })
    const utf8 = new StringDecoder("utf8")
    child.stderr!.on("error", () => {})
    child.stderr!.on("data", (chunk: Buffer) => {
      const text = this.stderrText + utf8.write(chunk)
      const kept = maxStderrChars + 2 * this.secrets.longest
      this.stderrIsCut ||= text.length > kept
      this.stderrText = text.slice(-kept)
      this.onStderr(this.stderrText)
    })
  }

  send(message: JSONRPCMessage): Promise<void> {
    // one write at a time: Node merges queued writes, and would report an error also for lines that the server has read
    const written = this.writing.then(() => this.write(message))
    this.writing = written.catch(() => {})
    return written
  }

  private write(message: JSONRPCMessage): Promise<void> {
    const stdin = this.child?.stdin
    if (!stdin?.writable) return Promise.reject(new NotSent())
    return new Promise((resolve, reject) => {
      stdin.write(`${JSON.stringify(writable(message))}\n`, (error) => {
        // the reader of the pipe has gone, so the server got at most a part of the line
        if (error) reject(new NotSent())
        else resolve()
      })
    })
  }

  get pid(): number | null {
    return this.child?.pid ?? null
  }

  get isUp(): boolean {
    return this.ended === undefined && this.killed === undefined && !this.closed
  }

  kill(): number {
    if (this.target.pid === undefined) return 0
    const killed = Processes.killNow([this.target]).flat()
    this.killedWith(killed)
    return Math.max(1, killed.length)
  }

  /** Without the process number once the server has ended, because another process may have that number now. */
  get target(): Processes.Target {
    return { pid: this.isUp ? this.child?.pid : undefined, mark: `${markName}=${this.mark}` }
  }

  private killedWith(found: ReadonlyArray<Processes.Process>): void {
    this.killed = found
    // for systems without process groups
    this.child!.kill("SIGKILL")
  }

  close(millis = closeMillis): Promise<void> {
    return (this.closing ??= this.closeWithin(millis))
  }

  private async closeWithin(millis: number): Promise<void> {
    const { child } = this
    if (child?.pid === undefined) {
      if (live.size === 0) dismissGuard()
      return this.finish()
    }
    const until = performance.now() + millis
    void this.writing.then(() => child.stdin?.end())
    await this.endsWithin(millis / 2)
    if (this.isUp) {
      this.signal("SIGTERM")
      await this.endsWithin(until - performance.now())
    }
    if (!this.isUp) await this.endGroup(until)
    // even a server that exits in order may have left processes outside its group
    if (this.killed === undefined) {
      const { isUp, target } = this
      const found = await Processes.kill(target)
      if (isUp) {
        this.killedWith(found)
        await Promise.all([this.endsWithin(killMillis), Processes.whenGone(found, killMillis)])
      } else await Processes.whenGone(found, killMillis)
    }
    tellGuard("ended", child.pid)
    if (live.delete(this) && live.size === 0) {
      process.off("exit", killAll)
      dismissGuard()
    }
    this.finish()
  }

  /** Signals the whole group. Returns `false` if the group is empty. */
  signal(signal: NodeJS.Signals | 0): boolean {
    const pid = this.child?.pid
    if (pid === undefined || this.groupIsGone) return false
    try {
      if (process.platform === "win32") return this.ended === undefined && this.child!.kill(signal)
      return process.kill(-pid, signal)
    } catch {
      return false
    }
  }

  end(): EndOf {
    const { exitCode, signal } = this.ended ?? {}
    return {
      ...(exitCode === undefined ? {} : { exitCode }),
      ...(signal === undefined ? {} : { signal }),
      stderr: this.lastLines()
    }
  }

  describeEnd(): string {
    return describeEnd({ exitCode: undefined, signal: undefined, ...this.ended })
  }

  hasDied(): boolean {
    return this.ended !== undefined
  }

  /** The last lines of standard error, with secrets redacted. */
  private lastLines(): ReadonlyArray<string> {
    const text = this.secrets.redact(this.stderrText)
    // the cut may have split a secret
    return (this.stderrIsCut ? text.slice(this.secrets.longest) : text)
      .slice(-maxStderrChars)
      .split(/\r?\n/)
      .map((line) => cleaned(line, maxLineChars))
      .filter((line) => line.trim() !== "" && !frame.test(line))
      .slice(-maxStderrLines)
  }

  private startError(error: unknown): NotFound | CannotStart {
    const { code } = error as NodeJS.ErrnoException
    if (code === "ENOENT") return new NotFound({ command: this.secrets.redact(this.server.command) })
    return new CannotStart({ detail: code ?? "the command or its arguments are invalid" })
  }

  async endsWithin(millis: number): Promise<boolean> {
    if (this.closed) return true
    await Promise.race([this.finished, sleep(Math.max(0, millis), undefined, { ref: false })])
    return this.closed
  }

  /** Ends what a launcher has left running. */
  private async endGroup(until: number): Promise<void> {
    if (process.platform === "win32" || !this.signal("SIGTERM")) return
    while (performance.now() < until && this.signal(0)) await sleep(20)
    // a dying process has no environment, so no later search would find it by its mark
    if (this.signal("SIGKILL")) await Processes.whenGone(Processes.inGroup(this.child!.pid!), killMillis)
  }

  private finish(): void {
    if (this.closed) return
    this.closed = true
    this.child?.stdout?.destroy()
    this.child?.stderr?.destroy()
    this.lines.clear()
    this.onFinished()
    this.onclose?.()
  }

  private receive(line: string): void {
    // a progress bar may stand before the message, on the same line
    const text = line.slice(Math.max(0, line.search(/\{\s*"(?:jsonrpc|id|result|error|method)"|\[\s*\{\s*"jsonrpc"/)))
    // after other text, only a valid message counts, because the line may be a log entry
    const isAlone = text.trim() === line.trim()
    let json: unknown
    try {
      json = parseMessage(text)
    } catch (error) {
      if (line.trim() === "") return
      this.noteGarbage(line, error)
      if (isAlone) this.lose(idOf({ first: text, last: text }), `it is not valid JSON: ${this.shown(text)}`)
      return
    }
    // protocol version 2025-03-26 allows batches
    for (const one of Array.isArray(json) ? json : [json]) {
      const read = JSONRPCMessageSchema.safeParse(one)
      if (!read.success) {
        this.noteGarbage(line, read.error)
        if (isAlone) this.endRequestOf(one)
        continue
      }
      this.onmessage?.(withType(read.data))
    }
  }

  private noteGarbage(line: string, error: unknown): void {
    this.garbage ??= this.shown(line)
    this.onerror?.(error as Error)
  }

  private shown(line: string): string {
    return cleaned(this.secrets.redact(line), 200)
  }

  private lose(id: number | undefined, why: string): void {
    if (id !== undefined) this.onmessage?.(failed(id, new Lost(why)))
  }

  /** An invalid answer is the last that its request will get. */
  private endRequestOf(json: unknown): void {
    if (typeof json !== "object" || json === null || !("id" in json) || "method" in json) return
    if (!["jsonrpc", "result", "error"].some((key) => key in json)) return
    const { id } = json
    this.lose(typeof id === "number" || typeof id === "string" ? Number(id) : undefined, "it is not valid JSON-RPC")
  }
}

const isDirectory = (path: string): boolean => {
  try {
    return statSync(path).isDirectory()
  } catch {
    return false
  }
}
