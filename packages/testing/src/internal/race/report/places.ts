/**
 * Shows the user's lines, with their code.
 */
import * as Result from "effect/Result"
import { readFileSync } from "node:fs"
import { relative } from "node:path"
import type { Place } from "../owner.ts"

export const showLine = (line: string): string => {
  const short = relative(process.cwd(), line)
  return short.startsWith("..") ? line : short
}

/** Evaluated code has no file to quote. */
const codeAt = (line: string): string | undefined => {
  const [, path = "", number] = /^(.*):(\d+):\d+$/.exec(line) ?? []
  const source = Result.getOrUndefined(Result.try(() => readFileSync(path, "utf8")))
  return source?.split("\n")[Number(number) - 1]?.trim().slice(0, 140)
}

const mostPlaces = 5

export const showPlaces = (places: ReadonlyArray<Place>, verb: string): ReadonlyArray<string> =>
  places
    .flatMap(({ line, owner }) => {
      if (line === undefined) return []
      const code = codeAt(line)
      return `  ${owner.words} ${verb} ${showLine(line)}${code === undefined ? "" : `\n      ${code}`}`
    })
    .slice(0, mostPlaces)
