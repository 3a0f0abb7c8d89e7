/**
 * The type of the function with which an attempt reports its progress.
 */
import type { Progress } from "../../Format.ts"

/** A service's status may have an `output` that is no text. The attempt ignores that field. */
export type Status = Omit<Progress, "output">

/**
 * This is a method, so that a fake may declare a narrower parameter, such as `Progress`. Add no overload: it would change
 * the type of a fake's parameter that has no annotation.
 */
interface Reporter {
  report(progress: Progress | { readonly output: string }): void
}

export type ReportProgress = Reporter["report"]
