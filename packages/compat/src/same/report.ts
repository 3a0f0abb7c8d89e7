/**
 * Judges a comparison, and words the result. Pure.
 */
import { relative, resolve } from "node:path"
import type { Failure } from "../releasedTests/judge.ts"
import type { Compared, Difference } from "./compare.ts"
import { type Entry, type Kind, kinds } from "./recorder/recordings.ts"

/** Vitest ignores a path that matches nothing if another one matches, so a misspelt file would pass for unchanged. */
export const listIdleFilters = (
  paths: ReadonlyArray<string>,
  files: ReadonlyArray<string>,
  root: string
): ReadonlyArray<string> =>
  paths
    .filter((path) => {
      const part = relative(root, resolve(root, path.replace(/:\d+$/, "")))
        .replaceAll("\\", "/")
        .toLowerCase()
      return !files.some((file) => file.toLowerCase().includes(part))
    })
    .map((path) => `FAIL no quick test has run for ${path}: correct the path, or leave it out`)

/** Names the failed tests of the working tree that the comparison leaves out, for instance because they record nothing. */
export const listHiddenFailures = (
  failures: ReadonlyArray<Failure>,
  compared: ReadonlyArray<Compared>
): ReadonlyArray<string> => {
  const reported = compared.filter(({ verdict }) => "trace" in verdict && verdict.trace.length > 0)
  // Vitest's report joins the names of a suite and its test with a space
  const names = new Set(reported.map(({ file, test }) => `${file} ${test.replaceAll(" > ", " ")}`))
  return failures
    .filter(({ file, test }) => !names.has(`${file} ${test.replaceAll(" > ", " ")}`))
    .map(({ file, test }) => `fails in the working tree, and is not compared: ${file} > ${test}`)
}

const shownBefore = 100
const shownAfter = 140

const excerpt = (entry: Entry | undefined, position: number): string => {
  if (entry === undefined) return "nothing more"
  const [kind, json] = entry
  const start = Math.max(0, position - shownBefore)
  const end = position + shownAfter
  const type = kind.endsWith("event") ? nameEvent(json) : ""
  return `${kind}${type} ${start > 0 ? "…" : ""}${json.slice(start, end)}${end < json.length ? "…" : ""}`
}

const nameEvent = (json: string): string => {
  const name = /^\{"_tag":"(\w+)"/.exec(json) ?? /"toolscope":1,.*"type":"(\w+\.\w+)"/.exec(json)
  return name === null ? "" : ` (${name[1]})`
}

/** Shows both entries around the first character that differs. */
export const describeDifference = ({ after, before, index }: Difference): string => {
  const old = before?.[1] ?? ""
  let position = 0
  while (position < old.length && old[position] === after?.[1][position]) position++
  return `  entry ${index + 1}\n  - ${excerpt(before, position)}\n  + ${excerpt(after, position)}`
}

const countEntries = (compared: ReadonlyArray<Compared>): Readonly<Record<Kind, number>> => {
  const counts = Object.fromEntries(kinds.map((kind) => [kind, 0])) as Record<Kind, number>
  for (const { verdict } of compared)
    for (const [kind] of "trace" in verdict ? verdict.trace : []) if (kind !== "failure") counts[kind]++
  return counts
}

export interface Report {
  readonly lines: ReadonlyArray<string>
  readonly hasFailed: boolean
}

/** A filter may leave out all tests that reach a hook, so that check needs an unfiltered run. */
export const makeReport = (compared: ReadonlyArray<Compared>, isFiltered: boolean): Report => {
  const select = (tag: Compared["verdict"]["_tag"]): ReadonlyArray<Compared> =>
    compared.filter(({ verdict }) => verdict._tag === tag)
  const counts = countEntries(compared)
  const blind = kinds.filter((kind) => counts[kind] === 0)
  const failures = [
    ...compared.flatMap(({ file, test, verdict }) =>
      verdict._tag === "differs" ? [`DIFFERS ${file} > ${test}\n${describeDifference(verdict.difference)}`] : []
    ),
    ...(isFiltered && blind.length < kinds.length ? [] : blind).map(
      (kind) => `FAIL no ${kind} was compared: choose tests that make one, or repair its hook in recorder/hooks.ts`
    )
  ]
  const same = select("same")
  const empty = same.filter(({ verdict }) => "trace" in verdict && verdict.trace.length === 0)
  const failing = same.filter(({ verdict }) => "trace" in verdict && verdict.trace.at(-1)?.[0] === "failure")
  const lines = [
    ...select("varies").map(({ file, test }) => `varies: ${file} > ${test}`),
    ...failing.map(({ file, test }) => `fails in both, while recorded: ${file} > ${test}`),
    ...failures,
    `compared: ${kinds.map((kind) => `${counts[kind]} ${kind}s`).join(", ")}`,
    `tests: ${select("differs").length} differ, ${same.length - empty.length} are the same`,
    `left out: ${select("varies").length} vary by themselves, ${select("unmatched").length} are in one commit only, ${empty.length} record nothing`
  ]
  return { lines, hasFailed: failures.length > 0 }
}
