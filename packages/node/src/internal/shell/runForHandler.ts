/**
 * Runs a command for the handler of an application's own tool, and keeps its two streams as they were written.
 *
 * It never throws a `Refusal`, which would say that the whole handler has done nothing, although that may have acted before.
 */
import { Refusal } from "@toolscope/core"
import { HeadAndTailBuffer } from "@toolscope/core/internal/shared/tools"
import * as Predicate from "effect/Predicate"
import { StringDecoder } from "node:string_decoder"
import { type Caller, type Result, runCommand, type Settings } from "./runCommand.ts"

export interface Ending extends Pick<Result, "binaryBytes" | "exitCode" | "timedOut" | "truncated"> {
  readonly stdout: string
  readonly stderr: string
}

const charactersAtEachEnd = 8_000_000
/** As bash reports a program that it cannot execute. */
const cannotStartExitCode = 126

class StreamText {
  private readonly utf8 = new StringDecoder("utf8")
  private readonly window = new HeadAndTailBuffer(charactersAtEachEnd, charactersAtEachEnd)

  readonly write = (bytes: Uint8Array): void => this.window.add(this.utf8.write(bytes))

  finish(): { readonly text: string; readonly isCut: boolean } {
    this.window.add(this.utf8.end())
    return this.window.read()
  }
}

const quoteWord = (word: string): string => `'${word.replaceAll("'", `'\\''`)}'`

/** Throws a `TypeError` for anything but a text or a list of texts. */
export const toBashText = (command: string | ReadonlyArray<string>): string => {
  if (typeof command === "string") return command
  // `Array.from` turns the holes of a list into `undefined`, which `every` would skip
  const isListOfWords = Array.isArray(command) && command.length > 0 && Array.from(command).every(Predicate.isString)
  if (!isListOfWords) throw new TypeError("Shell.run: the command must be a text, or a list of at least one text")
  // after `exec`, the first word is a program, and never a builtin, a keyword or an assignment
  return `exec -- ${command.map(quoteWord).join(" ")}`
}

export const runForHandler = async (command: string, settings: Settings, caller: Caller): Promise<Ending> => {
  caller.signal.throwIfAborted()
  const stdout = new StreamText()
  const stderr = new StreamText()
  try {
    const streams = { stdout: stdout.write, stderr: stderr.write }
    const { binaryBytes, exitCode, timedOut } = await runCommand(command, { ...settings, streams }, caller)
    const written = { stdout: stdout.finish(), stderr: stderr.finish() }
    return {
      exitCode,
      stdout: written.stdout.text,
      stderr: written.stderr.text,
      truncated: written.stdout.isCut || written.stderr.isCut,
      ...(binaryBytes !== undefined && { binaryBytes }),
      ...(timedOut && { timedOut })
    }
  } catch (error) {
    if (!(error instanceof Refusal)) throw error
    // after a stop, reject with its reason, even if the command had not started yet
    caller.signal.throwIfAborted()
    return { exitCode: cannotStartExitCode, stdout: "", stderr: error.message, truncated: false }
  }
}
