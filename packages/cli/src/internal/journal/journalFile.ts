/**
 * Writes a journal into a file, one JSON object per line, soon after each event. A flush waits until the system has all
 * lines, but not for the disk. After the first error, the file refuses all further events, so no further attempt starts.
 */
import { Journal } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { existsSync, statSync } from "node:fs"
import { access, constants, open, type FileHandle } from "node:fs/promises"
import { dirname } from "node:path"
import { describe } from "../describe.ts"
import { type Fault, fault } from "../refusal.ts"
import type { Output } from "../terminal/output.ts"
import { eventOf, nextSeqIn, type Survey, survey, type Unfinished } from "./journalReader.ts"
import { checkEncoding, reading, startOfLastLine } from "./lines.ts"

/** The approximate size of a batch. */
const batchChars = 1_000_000

export class JournalFile implements Journal.Store {
  /** The first error. */
  failure: string | undefined
  /** The number of the first event. */
  firstSeq = 0
  readonly flush: Effect.Effect<void, Journal.JournalError>

  private readonly path: string
  private file: FileHandle | undefined
  private lines: Array<string> = []
  private writing: Promise<void> | undefined

  private constructor(path: string, file: FileHandle | undefined) {
    this.path = path
    this.file = file
    this.flush = Effect.suspend(() => {
      const result = () => (this.failure === undefined ? Effect.void : Effect.fail(this.refused()))
      const written = this.writeOut()
      return written === undefined
        ? result()
        : Effect.flatMap(
            Effect.promise(() => written),
            result
          )
    })
  }

  /** Opens the file, and keeps its content. A new file appears with its first event, so a refused run leaves none. */
  static async open(path: string): Promise<JournalFile> {
    if (existsSync(path)) {
      if (statSync(path).isFile()) await reading(path, checkEncoding)
      return new JournalFile(path, await open(path, "a"))
    }
    await access(dirname(path), constants.W_OK)
    return new JournalFile(path, undefined)
  }

  /**
   * Appends to the file, which other processes may do too. If the last line was cut off, we start a new one. Events are
   * numbered from 0 in each run.
   */
  async add(path: string): Promise<void> {
    try {
      if (this.file === undefined || !(await this.file.stat()).isFile()) return
      const { size, start } = await reading(path, (file) => this.lastLine(file))
      if (start < size) await this.file.appendFile("\n")
    } catch (error) {
      this.failure = describe(error)
    }
  }

  /** Continues the journal of an earlier process: removes a last line that was cut off, and continues the numbers of the session. */
  async continue(path: string, session: string): Promise<void> {
    try {
      if (this.file === undefined || !(await this.file.stat()).isFile()) return
      const cut = await reading(path, (file) => this.cutLine(file))
      if (cut === undefined) await this.add(path)
      else await this.file.truncate(cut)
      this.firstSeq = await nextSeqIn(path, session)
    } catch (error) {
      this.failure = describe(error)
    }
  }

  /** The offsets of what follows the last line end. */
  private async lastLine(file: FileHandle): Promise<{ readonly start: number; readonly size: number }> {
    const { size } = await file.stat()
    return { start: await startOfLastLine(file), size }
  }

  /** The offset of a last line that we began and did not finish. An editor may also have saved a whole line without its end. */
  private async cutLine(file: FileHandle): Promise<number | undefined> {
    const { size, start } = await this.lastLine(file)
    if (start >= size) return undefined
    const { buffer } = await file.read(Buffer.alloc(size - start), 0, size - start, start)
    const line = new TextDecoder().decode(buffer)
    return line.startsWith("{") && !("seq" in eventOf(line)!) ? start : undefined
  }

  readonly write = (event: Journal.Event): void => {
    if (this.failure !== undefined) return
    try {
      this.lines.push(`${JSON.stringify(event)}\n`)
      // events of the same moment are one batch
      if (this.lines.length === 1) setImmediate(() => void this.writeOut())
    } catch (error) {
      this.failure = describe(error)
    }
  }

  async close(): Promise<void> {
    await this.writeOut()
    try {
      await this.file?.close()
    } catch (error) {
      this.failure ??= describe(error)
    }
  }

  private refused(): Journal.JournalError {
    return new Journal.JournalError({ reason: { _tag: "Refused", cause: this.failure } })
  }

  private writeOut(): Promise<void> | undefined {
    if (this.writing === undefined && this.lines.length > 0 && this.failure === undefined) {
      this.writing = this.drain()
    }
    return this.writing
  }

  /** Writes batches until nothing is left, including lines that arrive meanwhile. */
  private async drain(): Promise<void> {
    try {
      const file = (this.file ??= await open(this.path, "a"))
      while (this.lines.length > 0) {
        const { lines } = this
        this.lines = []
        let batch = ""
        for (const line of lines) {
          batch += line
          if (batch.length < batchChars) continue
          await file.appendFile(batch)
          batch = ""
        }
        if (batch !== "") await file.appendFile(batch)
      }
    } catch (error) {
      this.failure ??= describe(error)
      this.lines = []
    } finally {
      // at once: a flush that comes next must not wait for this batch only
      this.writing = undefined
    }
  }
}

/** A command asks several times, and a large journal takes seconds to read. */
let last: { readonly version: string; readonly survey: Promise<Survey> } | undefined

const surveyOf = (path: string): Promise<Survey> => {
  const stats = existsSync(path) ? statSync(path) : undefined
  const version = `${path} ${stats?.size} ${stats?.mtimeMs}`
  if (last?.version !== version) last = { version, survey: survey(path) }
  return last.survey
}

/** The fan-outs in a journal that have no final report, the last one last. Those inside handlers do not count. */
export const unfinishedIn = async (path: string): Promise<ReadonlyArray<Unfinished>> =>
  (await surveyOf(path)).unfinished

/** Warns of damaged lines. Returns a fault if we cannot tell which runs of the journal are unfinished. */
export const checkJournal = async (path: string, output: Output): Promise<ReadonlyArray<Fault>> => {
  try {
    for (const warning of (await surveyOf(path)).damage.warnings(path)) output.error(warning)
    return []
  } catch (error) {
    return [fault(`the journal ${path} cannot be read: ${describe(error)}`, "BadFile")]
  }
}
