/**
 * Shows the user's lines, with their code.
 */
import * as Arr from "effect/Array"
import * as Result from "effect/Result"
import { readFileSync } from "node:fs"
import { relative } from "node:path"
import type { OwnerLocation } from "../owner.ts"

export const showLine = (line: string): string => {
  const relativePath = relative(process.cwd(), line)
  return relativePath.startsWith("..") ? line : relativePath
}

/** Evaluated code has no file to quote. */
export const readCodeAt = (line: string): string | undefined => {
  const [, path = "", number] = /^(.*):(\d+):\d+$/.exec(line) ?? []
  const source = Result.getOrUndefined(Result.try(() => readFileSync(path, "utf8")))
  return source?.split("\n")[Number(number) - 1]?.trim().slice(0, 140)
}

const maxLocations = 5

/** Owners at the same line share it. */
export const showLocations = (locations: ReadonlyArray<OwnerLocation>): ReadonlyArray<string> => {
  const lines = Arr.dedupe(locations.flatMap(({ line }) => line ?? []))
  return lines.slice(0, maxLocations).flatMap((line) => {
    const owners = locations.filter((location) => location.line === line).map(({ owner }) => owner.label)
    const code = readCodeAt(line)
    const where = `  ${owners.join(" and ")} ${owners.length === 1 ? "was" : "were"} at ${showLine(line)}`
    return code === undefined ? [where] : [where, `      ${code}`]
  })
}
