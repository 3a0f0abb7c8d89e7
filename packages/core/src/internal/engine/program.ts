/**
 * The stored program around a fiber, as the engine knows it: its runs find their places in the log here.
 */
import * as Context from "effect/Context"
import { unread } from "../report/recorder.ts"
import type { Engine, Placement } from "./live.ts"

/** The state that the runs of a session share. */
export type SharedContext = Omit<Placement, "epoch" | "runId" | "place">

/** A program that survives its process. */
export interface StoredProgram {
  readonly engine: Engine
  /** The state that the runs of the program share. */
  readonly session: SharedContext
  readonly places: Places
  /** The program has ended in this process. */
  readonly hasEnded: boolean
  /** Another stored program runs inside this one. */
  readonly innerBegins: () => void
  readonly innerEnded: () => void
}

/** The program that a fiber runs, if it runs one under `Session.run`. */
export const CurrentProgram: Context.Reference<StoredProgram | undefined> = Context.Reference<
  StoredProgram | undefined
>("@toolscope/core/Program", { defaultValue: () => undefined })

/** Numbers what a stored program begins. When it runs again, it gets the same numbers, and so finds everything in its log. */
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

  /** `given`: the run id that the program wants. Several runs may be given the same. */
  run(given: string | undefined): Placement {
    const epoch = ++this.runs
    const runId = given ?? `${this.shared.id}.${epoch}`
    const times = (this.named.get(runId) ?? 0) + 1
    this.named.set(runId, times)
    return { ...this.shared, epoch, runId, place: times === 1 ? runId : `${runId}~${times}` }
  }

  /** The journal does not have pauses. */
  pause(): Placement {
    const runId = `${this.shared.id}${pauseSuffix}`
    return { ...this.shared, journal: unread, epoch: this.runs, runId, place: `${runId}${++this.pauses}` }
  }

  session(): string {
    return `${this.shared.id}~${++this.sessions}`
  }
}

const pauseSuffix = "~pause"

/** Is this run a pause of a program? */
export const isPause = (runId: string): boolean => runId.endsWith(pauseSuffix)
