/**
 * The result of an audit. These public types must not import those of the syntax tree, which need TypeScript's compiler.
 */

/**
 * `error`: something does not happen, or happens twice. `warning`: work continues that nobody needs. `note`: worth a look.
 */
export type Severity = "error" | "warning" | "note"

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
