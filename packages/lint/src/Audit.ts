/**
 * Audits source code: where does it start parallel calls that nobody can stop?
 *
 * Needs no configuration and no types, and reads every JavaScript or TypeScript file. It never runs the code.
 *
 * @since 0.1.0
 */
import { parse } from "@typescript-eslint/typescript-estree"
import { readFileSync } from "node:fs"
import { relative, sep } from "node:path"
import { fanOutsOf } from "./internal/fanOuts.ts"
import { codeOf, filesIn } from "./internal/files.ts"
import type { Severity } from "./internal/rule.ts"
import { rules } from "./internal/rules/all.ts"
import { sourceOf } from "./internal/source.ts"

export { sarif } from "./internal/sarif.ts"

/**
 * @since 0.1.0
 */
export interface Finding {
  /** For example `no-race-timeout`. Each rule has a page in the folder `rules` of this package. */
  readonly rule: string
  /** `error`: something does not happen, or happens twice. `warning`: unneeded work continues. `note`: worth a look. */
  readonly severity: Severity
  /** Relative to the folder, with `/`. A single file keeps the name that it was given. */
  readonly file: string
  /** Counts from 1, as does the column. */
  readonly line: number
  readonly column: number
  /** Says what happens, and what to do. */
  readonly message: string
}

/**
 * How parallel calls are run.
 *
 * @since 0.1.0
 */
export interface FanOuts {
  /** Places that start several calls at once. */
  readonly found: number
  /** Fan-outs in which something stops the calls that are no longer needed. */
  readonly owned: number
  /** Fan-outs that limit how many calls run at the same time. */
  readonly bounded: number
  /** Fan-outs in which a policy decides when enough calls have answered. */
  readonly withPolicy: number
}

/**
 * @since 0.1.0
 */
export interface Summary {
  /** Number of files that were read. */
  readonly files: number
  /** Files that could not be read or parsed, with the reason. */
  readonly unread: ReadonlyArray<{ readonly file: string; readonly reason: string }>
  readonly fanOuts: FanOuts
}

/**
 * @since 0.1.0
 */
export interface Result {
  readonly findings: ReadonlyArray<Finding>
  readonly summary: Summary
}

const none: FanOuts = { found: 0, owned: 0, bounded: 0, withPolicy: 0 }

/** A file without these words has no findings and no fan-outs. */
const relevant = /Promise\s*\.|Effect|signal|tool|retr|tries|backoff|attempt|p-map|mcpServers|@google\/adk/i

/**
 * Audits the text of one file. The ending of `file` says which language it is.
 *
 * @since 0.1.0
 */
export const text = (code: string, file = "file.ts"): Result => {
  const read = (unread: Summary["unread"], fanOuts: FanOuts) => ({ files: 1, unread, fanOuts })
  if (!relevant.test(code)) return { findings: [], summary: read([], none) }
  try {
    const program = parse(code, { range: true, loc: true, jsx: !/\.[cm]?ts$/.test(file), filePath: file })
    const source = sourceOf(program, code)
    const fanOuts = fanOutsOf(source)
    const findings = rules.flatMap(({ find, name, severity }) =>
      find(source).map(({ message, node }) => {
        const { column, line } = node.loc.start
        return { rule: name, severity, file, line, column: column + 1, message }
      })
    )
    return {
      findings: sorted(findings),
      summary: read([], {
        found: fanOuts.length,
        owned: fanOuts.filter(({ owned }) => owned).length,
        bounded: fanOuts.filter(({ bounded }) => bounded).length,
        withPolicy: fanOuts.filter(({ policy }) => policy).length
      })
    }
  } catch (error) {
    return { findings: [], summary: read([{ file, reason: reasonOf(error) }], none) }
  }
}

/**
 * Audits a file, or all files of a folder. Skips `node_modules`, hidden folders, build output, symbolic links, and files
 * that are binary or minified. Inside `node_modules`, build output is read too.
 *
 * `onProgress` receives the number of files that were read, and the number of all files.
 *
 * @since 0.1.0
 */
export const folder = async (
  path: string,
  { onProgress }: { readonly onProgress?: (done: number, all: number) => void } = {}
): Promise<Result> => {
  const files = filesIn(path)
  const results: Array<Result> = []
  for (const [i, file] of files.entries()) {
    const name = (relative(path, file) || file).replaceAll(sep, "/")
    const result = read(file, name)
    if (result !== undefined) results.push(result)
    onProgress?.(i + 1, files.length)
    // gives signals and the terminal a turn
    if (i % 50 === 49) await new Promise((resolve) => setImmediate(resolve))
  }
  const sum = (key: keyof FanOuts) => results.reduce((total, { summary }) => total + summary.fanOuts[key], 0)
  return {
    findings: sorted(results.flatMap(({ findings }) => findings)),
    summary: {
      files: results.length,
      unread: results.flatMap(({ summary }) => summary.unread),
      fanOuts: { found: sum("found"), owned: sum("owned"), bounded: sum("bounded"), withPolicy: sum("withPolicy") }
    }
  }
}

/** Returns `undefined` for files that are not source code. */
const read = (path: string, file: string): Result | undefined => {
  try {
    const code = codeOf(readFileSync(path))
    return code === undefined ? undefined : text(code, file)
  } catch (error) {
    return { findings: [], summary: { files: 1, unread: [{ file, reason: reasonOf(error) }], fanOuts: none } }
  }
}

const reasonOf = (error: unknown): string => {
  const message = error instanceof Error ? error.message : String(error)
  const { location } = error as { readonly location?: { readonly start: { readonly line: number } } }
  return location === undefined ? message : `line ${location.start.line}: ${message}`
}

const order: ReadonlyArray<Severity> = ["error", "warning", "note"]

const sorted = (findings: ReadonlyArray<Finding>): ReadonlyArray<Finding> =>
  findings.toSorted(
    (a, b) =>
      order.indexOf(a.severity) - order.indexOf(b.severity) ||
      (a.file < b.file ? -1 : a.file > b.file ? 1 : a.line - b.line || a.column - b.column)
  )
