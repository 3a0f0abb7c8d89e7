/**
 * The type of the function with which an attempt reports its progress.
 */
import type { Progress } from "../../Format.ts"

/** A service's status may have an `output` that is no text. The attempt ignores that field. */
export type Status = Omit<Progress, "output">

/** These are methods, so that a fake may declare a narrower parameter, such as `Progress`. */
interface Signatures {
  /**
   * Nobody can call this signature. It gives the parameter of a fake the type `any`, because no other type lets one fake
   * read `done` from every report, and another handle the reports without it.
   */
  report(progress: any, uncallable: never): void
  report(progress: Status): void
  report(progress: Progress | { readonly output: string }): void
}

export type ReportProgress = Signatures["report"]
