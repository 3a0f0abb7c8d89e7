/**
 * The interface that all displays of a run share.
 */
import type { Journal } from "@toolscope/core"
import type { Writable } from "node:stream"

export interface Display {
  readonly note: (event: Journal.Event) => void
  /** Notes an event of an earlier process, which has shown it already. */
  readonly recall: (event: Journal.Event) => void
  /** Prints the lines that wait, or takes the tree away. */
  readonly close: () => void
  /** Questions are written here. Default: standard error. */
  readonly dialog?: Writable
}
