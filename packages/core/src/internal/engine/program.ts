/**
 * The engine's view of a stored program. `Places` owns the counters that name its runs, sessions and pauses.
 *
 * - **N1 Same order, same places.** Places depend only on the program's requests, so a replay finds its runs again.
 * - **N2 Ids may repeat.** A run that reuses a run id still gets a new place.
 */
import * as Context from "effect/Context"
import { escape } from "../plan/node.ts"
import { unread } from "../report/recorder.ts"
import type { Engine, Placement } from "./live.ts"

/** The state that the runs of a session share. */
export type SharedContext = Omit<Placement, "epoch" | "runId" | "place">

/** A program that survives its process. */
export interface StoredProgram {
  readonly engine: Engine
  readonly session: SharedContext
  readonly places: Places
  /** The program has ended in this process. */
  readonly hasEnded: boolean
  /** Called when a nested stored program begins and ends. */
  readonly innerBegins: () => void
  readonly innerEnded: () => void
}

/** The program that a fiber runs, if it runs one under `Session.run`. */
export const CurrentProgram: Context.Reference<StoredProgram | undefined> = Context.Reference<
  StoredProgram | undefined
>("@toolscope/core/Program", { defaultValue: () => undefined })

/** Numbers runs, sessions and pauses separately, in the order of their requests (N1). */
export class Places {
  /** How many runs the program has asked for. */
  runs = 0
  private sessions = 0
  private pauses = 0
  private readonly named = new Map<string, number>()
  private readonly shared: SharedContext

  constructor(shared: SharedContext) {
    this.shared = shared
  }

  /** `given` is the run id that the program chose, and may have used before (N2). */
  run(given: string | undefined): Placement {
    const epoch = ++this.runs
    const runId = given ?? `${this.shared.id}.${epoch}`
    const name = given === undefined ? runId : escape(given)
    const times = (this.named.get(runId) ?? 0) + 1
    this.named.set(runId, times)
    return { ...this.shared, epoch, runId, place: times === 1 ? name : `${name}~${times}` }
  }

  /** Takes back the latest place. A refused plan has no turn, so a replay could give its number to another branch. */
  release({ runId }: Placement): void {
    this.runs--
    this.named.set(runId, this.named.get(runId)! - 1)
  }

  /** Pauses do not appear in the journal. */
  pause(): Placement {
    const runId = `${this.shared.id}${pauseSuffix}`
    return { ...this.shared, journal: unread, epoch: this.runs, runId, place: `${runId}${++this.pauses}` }
  }

  session(): string {
    return `${this.shared.id}~${++this.sessions}`
  }
}

const pauseSuffix = "~pause"

export const isPause = (runId: string): boolean => runId.endsWith(pauseSuffix)
