/**
 * A run that the command has begun, as its displays see it.
 */
import type { Journal } from "@toolscope/core"
import type { RunFlags } from "../args/arguments.ts"
import type { Output } from "../terminal/output.ts"
import type { Scene } from "./scene.ts"

/** The state that the parts of a run share. */
export interface Running {
  /** The id of the run. Before the run starts, an id for a report that says that nothing was started. */
  runId: string
  readonly output: Output
  readonly flags: RunFlags
  /** The session on the server, with `--remote`. */
  remoteSession?: string
  /** The events so far. */
  readonly scene: Scene
  /** Rewrites an event for the display in lines, or drops it. */
  readonly forLines?: (event: Journal.Event) => Journal.Event | undefined
  /** Stops the run, and waits for its calls. */
  stop: (reason: string) => void
}
