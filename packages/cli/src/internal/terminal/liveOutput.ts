/**
 * Cuts the live output of calls into lines for a terminal.
 */
import type { Journal } from "@toolscope/core"
import { printable } from "./text.ts"

/** A line without an end is shown in pieces of this size. */
const maxCharacters = 2_000

/** A terminal would show only the last state of a progress bar. */
const lastStateOf = (line: string): string => line.trimEnd().split("\r").at(-1)!

export const lastLineOf = (output: string): string => lastStateOf(output.trimEnd().split("\n").at(-1)!)

export class OutputLines {
  /** By call: the beginning of its next line. */
  private readonly unfinished = new Map<string, string>()

  /** The lines that this event completes. */
  next(event: Journal.Event): ReadonlyArray<string> {
    const isEnd = event.type === "attempt.ended" || event.type === "attempt.leftBehind"
    if (!isEnd && event.type !== "attempt.progress") return []
    const key = `${event.run}${event.call}`
    const lines = `${this.unfinished.get(key) ?? ""}${isEnd ? "" : (event.output ?? "")}`.split("\n")
    const rest = lines.pop()!
    this.unfinished.delete(key)
    if (rest.length > (isEnd ? 0 : maxCharacters)) lines.push(rest)
    else if (rest !== "") this.unfinished.set(key, rest)
    // a call must not move the cursor, or pass for a line of ours
    return lines.map((line) => `${" ".repeat(10)}| ${printable(lastStateOf(line).replaceAll("\t", "  "))}`)
  }
}
